package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gosentinel/internal/survey"
	"gosentinel/sentinel/status"
)

const (
	// syncSettleTime is how long a command waits for the election that applies its change.
	syncSettleTime = 5 * time.Second
	syncPoll       = 100 * time.Millisecond
)

// AwaitSync polls the group's first gosentinel until a change has taken effect or time is up,
// and describes the mode.
func (c *Client) AwaitSync(ctx context.Context, g Group, name string, applied func(*status.SyncStatus) bool) string {
	i := slices.IndexFunc(g, func(m *Member) bool { return m.Kind() == survey.Ours && m.Unusable(name) == "" })
	if i < 0 {
		return ""
	}
	for deadline := time.Now().Add(syncSettleTime); ; {
		one := c.Sentinel(ctx, g[i].Address, survey.Query{Masters: []string{name}, Explain: true})
		if one.Err != nil || one.Master(name) == nil {
			return ""
		}
		s := survey.SyncOf(one.Master(name))
		if s == nil {
			s = &status.SyncStatus{State: status.SyncOff}
		}
		if applied(s) {
			return SyncSentence(name, s) + unreachableAfterWarning(one.Master(name).Explanation)
		}
		if time.Now().After(deadline) || Sleep(ctx, syncPoll) != nil {
			return "The change has not taken effect yet. " + SyncSentence(name, s)
		}
	}
}

// unreachableAfterWarning is needed because init chooses that setting for synchronous mode, where it loses no write.
func unreachableAfterWarning(e *status.Explanation) string {
	if e == nil || e.Sync != nil || e.UnreachableAfterMS == 0 {
		return ""
	}
	return fmt.Sprintf(" A network outage of over %d ms causes a failover, unless you also set gosentinel-unreachable-after to 0.", e.UnreachableAfterMS)
}

// SyncSentence describes the state of synchronous mode, and its consequence.
func SyncSentence(name string, s *status.SyncStatus) string {
	text := "Synchronous mode of " + name + " is " + s.Summary()
	switch {
	case s.State == status.SyncOff:
		text += ": a failover can lose acknowledged writes"
	case s.Refusal != "":
		text += ", but a proxy refuses all commands: " + s.Refusal
	case s.Risk != "":
		text += "; " + s.Risk
	case s.State == status.SyncActive && len(s.Members) == s.Replicas+1:
		text += "; writes stop while any member is down"
	}
	return text + "."
}
