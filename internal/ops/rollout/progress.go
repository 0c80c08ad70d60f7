package rollout

import (
	"context"
	"encoding/json"
	"time"

	"gosentinel/internal/ops/progress"
)

// Reporter receives the current step of a host, or of the whole group.
type Reporter func(subject string, step progress.Step)

// report sends the agent's current action, and what it waits for, to the run.
//
// Rule: M-121.
func (h *agent) report(action, wait string) {
	step := progress.Step{Action: action, Wait: wait}
	if !h.Reports || step == h.step {
		return
	}
	h.step = step
	_ = json.NewEncoder(h.steps).Encode(response{Version: protocolVersion, Step: &step}) // an update continues without the run
}

// await is poll with reports.
func (h *agent) await(ctx context.Context, action string, timeout time.Duration, check func() (string, error)) error {
	h.report(action, "")
	return poll(ctx, timeout, func() (string, error) {
		reason, err := check()
		h.report(action, reason)
		return reason, err
	})
}

// show sets the step of a host or of the group.
func (r *run) show(subject string, step progress.Step) {
	if r.Report != nil {
		r.Report(subject, step)
	}
}

// showWait says why the current phase cannot continue. The reason "" ends the wait.
func (r *run) showWait(reason string) {
	r.show(r.dir.Name, progress.Step{Action: r.phase, Wait: reason, IsIdle: reason == ""})
}

// showIdle shows how far a member is, while no request to it is in flight.
func (r *run) showIdle(m *member) {
	state := "up to date"
	if m.isDue {
		state = "queued"
	}
	r.show(m.name, progress.Step{Action: state, IsIdle: true})
}

// hideSteps leaves the terminal to a prompt or to the result.
func (r *run) hideSteps() {
	r.show(r.dir.Name, progress.Step{})
	for _, name := range append(r.names(), r.dir.Removed()...) {
		r.show(name, progress.Step{})
	}
}
