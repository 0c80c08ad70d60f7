package sentinel

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
)

// This file reports a promotion that may have lost more than the usual replication lag.
//
// Rule: D-8.

// lostWritesShownFor is the default reach of the journal, after which it no longer has the writes.
const lostWritesShownFor = 24 * time.Hour

// linkAgeMargin covers the error in the age of a replication link, which servers report in seconds.
const linkAgeMargin = 2 * time.Second

// promotionRisk is what a promotion of a server would lose.
type promotionRisk struct {
	addr hostAddr
	text string
}

// lostWrites is the finding about the latest promotion that had a risk. The zero value is none.
type lostWrites struct {
	text  string
	until time.Duration
	// copyFrom is the former master, if it has no journal.
	copyFrom hostAddr
}

// noteOutdatedReplicas remembers the replicas that are not known to have the data of a missing master.
// Every Sentinel does so, because only the leader learns the risk of its own decision.
func (m *master) noteOutdatedReplicas(d *decision) {
	isMissing := m.sdown && (!m.connected() || m.infoAt < m.sdownSince)
	for k, r := range m.replicas {
		// A replica that reports the master role may just have been promoted. Its last assessment stays.
		if r.role != replication.Replica || !r.reportedOnThisConnection() {
			continue
		}
		// Detaching a replica resets the age of its link.
		if isMissing && r.info.Detached() && !isOutdated(&d.replicas()[k], d.Limits) {
			continue
		}
		m.forgetRisk(r.addr)
		switch missed := m.lastResponse() - (r.infoAt - r.info.LinkDown); {
		case !isMissing:
		case isOutdated(&d.replicas()[k], d.Limits):
			m.noteRisk(r.addr, "the master was missing, and this server was not known to have its data")
		case r.info.LinkDown > 0 && missed > linkAgeMargin:
			m.noteRisk(r.addr, fmt.Sprintf("its replication link had failed about %d s before the master", missed/time.Second))
		}
	}
}

func isOutdated(r *bestcopy.Report, limits replication.Limits) bool {
	return r.Candidate.Unsynced || r.Candidate.LinkDown > limits.MaxLinkDown
}

func (m *master) forgetRisk(addr hostAddr) {
	m.copies.risks = slices.DeleteFunc(m.copies.risks, func(r promotionRisk) bool { return r.addr.Same(addr) })
}

func (m *master) noteRisk(addr hostAddr, text string) {
	m.forgetRisk(addr)
	m.copies.risks = append(m.copies.risks, promotionRisk{addr, text})
}

// recordLostWrites runs when the server at addr is about to replace m.
func (c *Core) recordLostWrites(m *master, addr hostAddr) {
	k := slices.IndexFunc(m.copies.risks, func(r promotionRisk) bool { return r.addr.Same(addr) })
	if k < 0 {
		return
	}
	text := fmt.Sprintf("the promotion of %s may have lost writes: %s", c.replicaName(addr), m.copies.risks[k].text)
	m.lostWrites = lostWrites{text: text, until: c.now.Mono + lostWritesShownFor}
	switch {
	case m.addr.Same(addr):
	case m.hasSupervisedServer():
		m.lostWrites.text += ". The journal on " + m.addr.Shown(c.announceHostnames) + " has the former master's writes, unless it is turned off"
	default:
		m.lostWrites.copyFrom = m.addr
	}
}

func (c *Core) findLostWrites(m *master, add addFinding) {
	lost := m.lostWrites
	if c.now.Mono >= lost.until {
		return
	}
	stillHasWrites := slices.ContainsFunc(m.replicas, func(r *replica) bool {
		hasSynchronized := r.info.LinkUp || r.info.LinkDown > 0
		return r.addr.Same(lost.copyFrom) && !hasSynchronized
	})
	if stillHasWrites {
		lost.text += ". Copy the data files of the former master " + c.replicaName(lost.copyFrom) + " before it starts, because a full sync replaces them"
	}
	add(findingLostWrites, &m.instance, "%s", lost.text)
}
