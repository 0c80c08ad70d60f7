package evacuate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/ops/drain"
	"gosentinel/internal/wire/syntax"
)

const (
	maxWorkers = 8               // masters that are queried or switched over concurrently
	lookupTime = 3 * time.Second // for one host name
)

// Results of moving one master.
const (
	Planned  = "planned"
	Moved    = "moved"
	Failed   = "failed"
	TimedOut = "timeout"
)

// Options describe one evacuation.
type Options struct {
	From           string   // the host, in a form that ParseHost accepts
	Names          []string // masters and clusters; none means all
	DryRun         bool
	AllowDowngrade bool
	Timeout        time.Duration
	Started        time.Time // when Timeout began
	// Confirm, if not nil, receives the plan before anything is moved. An error cancels the evacuation.
	Confirm func(planned []*Move) error

	// timeoutPerPhase restarts the timeout after the search, which can use most of a short one on a slow network.
	timeoutPerPhase bool
}

// evacuation is one call of failover --from.
//
// Rule: G-88.
type evacuation struct {
	*admin.Client
	Options
	source  drain.Source
	workers chan struct{} // one entry for each master that is being worked on
	// selectiveUntil ends the wait for a safer target, so that time remains to use another.
	selectiveUntil time.Time

	mu  sync.Mutex          // guards ips and the progress output
	ips map[string][]string // by host name
}

// Move is a master on the host, and what became of it.
type Move struct {
	Master   string   `json:"master"`
	Cluster  string   `json:"cluster,omitempty"`
	From     string   `json:"from"`
	To       string   `json:"to,omitempty"`
	Result   string   `json:"result"`
	Reason   string   `json:"reason,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	TookMS   int64    `json:"took_ms,omitempty"`

	via      []contact // the Sentinels that can move it; the first is used
	expected []string  // the replicas that the last command can have promoted
}

// contact is a Sentinel and its name for a master: shard labels can differ between Sentinels.
type contact struct {
	address, name string
	isGosentinel  bool // it runs gosentinel
}

// ParseHost reads the value of --from. Port is 0 if it has none.
func ParseHost(text string) (syntax.Address, error) {
	if a, err := syntax.ParseAddress(text, 0); err == nil {
		return a, nil
	}
	a, err := syntax.ParseAddress(text, 1)
	if err != nil {
		return a, fmt.Errorf("--from: %w", err)
	}
	a.Port = 0
	return a, nil
}

// Run moves the masters off a host and returns what became of each. An error means that it
// attempted no move; Outcome judges the moves.
func Run(ctx context.Context, client *admin.Client, o Options) ([]*Move, error) {
	e := &evacuation{Client: client, Options: o, workers: make(chan struct{}, maxWorkers), ips: map[string][]string{}}
	planning, stop := context.WithDeadline(ctx, o.Started.Add(o.Timeout))
	defer stop()
	moves, err := e.findMasters(planning, o.Names)
	switch {
	case errors.Is(planning.Err(), context.DeadlineExceeded):
		return nil, admin.Errorf(admin.TimedOut, "timed out after %s while looking for masters on %s", o.Timeout, o.From)
	case ctx.Err() != nil: // the queries that were cut short prove nothing
		return nil, admin.Errorf(admin.Failed, "interrupted before any master was moved")
	case err != nil:
		return nil, err
	}
	left := o.Timeout - time.Since(o.Started) // the time at the prompt does not count
	if o.timeoutPerPhase {
		left = o.Timeout
	}
	prompts := len(moves) > 0 && o.Confirm != nil
	if o.DryRun || prompts {
		eachMove(moves, func(m *Move) { e.plan(planning, m) })
	}
	if o.DryRun {
		return moves, nil
	}
	if prompts {
		err := o.Confirm(moves)
		if err != nil {
			return nil, err
		}
	}
	e.selectiveUntil = time.Now().Add(left / 2)
	moving, stop := context.WithTimeout(ctx, left)
	defer stop()
	// Concurrent elections in one cluster compete for the same votes.
	turns := map[string]*sync.Mutex{}
	for _, m := range moves {
		turns[cmp.Or(m.Cluster, m.Master)] = new(sync.Mutex)
	}
	eachMove(moves, func(m *Move) { e.move(moving, m, turns[cmp.Or(m.Cluster, m.Master)]) })
	return moves, nil
}

// Handover is Run for a supervisor whose server is stopping. The search and the switchover each get the whole timeout.
//
// Rule: M-12.
func Handover(ctx context.Context, client *admin.Client, o Options) ([]*Move, error) {
	o.timeoutPerPhase = true
	return Run(ctx, client, o)
}

// Outcome returns an error if any of the masters remains on the host.
func (o Options) Outcome(moves []*Move) error {
	left, kind := 0, admin.Failed
	for _, m := range moves {
		if m.Result == TimedOut {
			kind = admin.TimedOut
		}
		if m.Result == TimedOut || m.Result == Failed {
			left++
		}
	}
	if left == 0 {
		return nil
	}
	if left < len(moves) {
		kind = admin.Partial
	}
	verb := "could not"
	if o.DryRun {
		verb = "cannot"
	}
	return admin.Errorf(kind, "%s move %d of %s off %s", verb, left, plural.Count(len(moves), "master"), o.From)
}

// eachMove calls f concurrently for the masters that some Sentinel can move.
func eachMove(moves []*Move, f func(*Move)) {
	var wg sync.WaitGroup
	for _, m := range moves {
		if len(m.via) > 0 {
			wg.Go(func() { f(m) })
		}
	}
	wg.Wait()
}

// progress reports one line about a master.
func (e *evacuation) progress(m *Move, format string, args ...any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.Progress(m.Master + ": " + fmt.Sprintf(format, args...))
}
