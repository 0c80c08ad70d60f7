package transfer

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"
)

// A restore or an import replaces the operator's maintenance mode with its own, and turns it off at the
// end, because the group may need an election to serve again. It then turns the operator's back on.
//
// Rule: M-42.

// suspendFailover turns maintenance mode on. It need not reach every Sentinel.
func (g *Group) suspendFailover(ctx context.Context, period time.Duration) error {
	_, refusal := g.askSentinel(ctx, "MAINTENANCE", "ON", strconv.Itoa(int(period.Seconds())))
	status, err := g.sentinelFields(ctx, "MAINTENANCE")
	if status["effective"] != "yes" {
		return errors.New(oneLine([]error{errors.New("cannot turn maintenance mode on"), refusal, err, errors.New(seeGroupDown)}))
	}
	return nil
}

// resumeFailover checks the Sentinel's state after an error, because one that has changed it also replies
// with an error while peers are unreachable. It keeps sending them the change.
func (g *Group) resumeFailover(ctx context.Context) error {
	_, refusal := g.askSentinel(ctx, "MAINTENANCE", "OFF")
	if refusal == nil {
		return nil
	}
	status, err := g.sentinelFields(ctx, "MAINTENANCE")
	if err != nil || status["maintenance"] != "no" {
		return fmt.Errorf("cannot turn maintenance mode off: %w", refusal)
	}
	return nil
}

// operatorMaintenance returns when the present maintenance mode ends. It returns the zero value if there
// is none, or if an interrupted restore or import may have left it.
func (g *Group) operatorMaintenance(ctx context.Context) time.Time {
	status, _ := g.sentinelFields(ctx, "MAINTENANCE") // the next command reports an unreachable Sentinel
	remaining := status.Millis("remaining-ms")
	if status["maintenance"] != "yes" || remaining <= restoreLease {
		return time.Time{}
	}
	// A restart of all servers erases an import's marks, and then only the period tells its maintenance mode.
	if (status.Millis("since-ms") + remaining - importLease).Abs() < time.Minute {
		g.Notice("An earlier import may have left the present maintenance mode, so it ends with this command.")
		return time.Time{}
	}
	if !g.master().isMaster() {
		g.Notice("The group is down, so its present maintenance mode ends with this command.")
		return time.Time{}
	}
	return time.Now().Add(remaining)
}

// continueMaintenance returns no error, because a repeat of the whole command would be the wrong remedy.
func (g *Group) continueMaintenance(ctx context.Context, end time.Time) {
	remaining := time.Until(end).Round(time.Second)
	if remaining <= 0 {
		return
	}
	err := g.suspendFailover(ctx, remaining)
	if err != nil {
		g.fallShort(fmt.Sprintf("your maintenance mode has ended early: %v", err))
		return
	}
	g.Notice("Your maintenance mode continues for " + remaining.String() + ".")
}

func (g *Group) warnOfEndedMaintenance(end time.Time) {
	if time.Now().Before(end) {
		g.Notice("Warning: your maintenance mode ends early, so that the group can recover. Turn it on again once the group serves.")
	}
}
