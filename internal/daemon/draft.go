package daemon

import (
	"time"

	"gosentinel/conf"
	"gosentinel/sentinel"
)

// draftPeriod is how often the loop checks for an imminent election. The check
// visits every master, and the core predicts a vote up to 500 ms ahead.
const draftPeriod = 200 * time.Millisecond

// drafting is the event loop's record of the draft that it has requested.
type drafting struct {
	nextCheck time.Duration
	requested bool // the persister may hold a draft
}

// draftVote has the persister prepare the file for an imminent vote, or discard a
// draft that is no longer expected to be used. It never blocks.
//
// Rule: R-27.
func (n *node) draftVote(now sentinel.Stamp) {
	if now.Mono < n.drafting.nextCheck || n.dirt.busy || len(n.persister.drafts) > 0 {
		return
	}
	n.drafting.nextCheck = now.Mono + draftPeriod
	state, expected := n.core.ExpectedVote(now)
	switch {
	case expected:
		n.persister.drafts <- &state
	case n.drafting.requested:
		n.persister.drafts <- nil
	}
	n.drafting.requested = expected
}

// draft prepares the file for state, or discards the draft if state is nil.
func (p *persister) draft(state *conf.State) {
	if state == nil {
		p.writer.Discard(p.path)
		return
	}
	if old, err := p.writer.Read(p.path); err == nil {
		p.writer.Prepare(p.path, p.render(old, *state))
	}
}
