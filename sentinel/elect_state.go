package sentinel

import (
	"time"

	"gosentinel/quorum"
)

// noteRecovery counts an attempt that was aborted because the master responded again.
func (c *Core) noteRecovery(m *master) {
	e := &m.election
	if c.now.Mono > e.sparedAt+m.timing(c).AttemptGap() {
		e.spared, e.sparedAt = 0, c.now.Mono
	}
	e.spared++
	e.outageOver()
}

// pauseBriefly delays the next election without the backoff that follows a failed attempt.
func (e *election) pauseBriefly(until time.Duration) { e.pauseUntil, e.long = until, false }

func (e *election) noteWon() { e.lost = 0 }

func (e *election) noteLost() { e.lost++ }

// forgetCandidate discards the failed attempts of a peer that is removed.
func (e *election) forgetCandidate(id quorum.RunID) { delete(e.failed, id) }

// notePeerVote records whether a peer has voted for another Sentinel in this outage.
//
// Rule: E-54.
func (c *Core) notePeerVote(m *master, leader quorum.RunID, epoch quorum.Epoch) {
	m.election.votedForOther = m.election.votedForOther || m.sdown && leader != c.self() && epoch > m.configEpoch
}
