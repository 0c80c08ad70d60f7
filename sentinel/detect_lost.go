package sentinel

import (
	"slices"
	"time"

	"gosentinel/replication"
)

// A master that restarts without its data, or with an old copy, responds normally,
// and its replicas soon replace their data with its own. The Sentinel compares them
// before that happens and reports a loss. With lost-master failover, it also promotes
// a replica that still has the data.
//
// Rule: G-40, G-41, G-42 (redis #2087).

// loss is the check of a restarted master and its result. The zero value is no restart.
type loss struct {
	of    replication.Process // the master before the restart
	since time.Duration       // when the restart was seen, then when the loss was found
	text  string              // what is missing; "" while nothing is known to be
	ended bool                // no replica has the missing data any more
}

const (
	// lossLook is how long replicas have to report their data after a restart.
	lossLook = 10 * time.Second
	// lossOutage is how long a master that lost data counts as down.
	lossOutage = time.Minute
)

// failsOverOnLoss reports whether lost-master is set to failover. Synchronous mode replaces
// every restarted master by its own rules.
func (m *master) failsOverOnLoss() bool {
	return m.options.LostMaster == "failover" && !m.synchronous()
}

// considerLife checks the master's INFO for a restart.
//
// Rule: G-40.
func (c *Core) considerLife(m *master) {
	in := &m.info
	if in.Role != replication.Master || in.Loading || in.RunID == "" {
		return
	}
	if m.life.RunID != "" && m.life.RunID != in.RunID && m.life.ReplID != in.ReplID {
		before := m.life
		// In a crash loop the replicas still have the data from before the first restart.
		if !m.anyReplicaHolds(before.ReplID) && m.anyReplicaHolds(m.loss.of.ReplID) {
			before = m.loss.of
		}
		m.loss = loss{of: before, since: c.now.Mono}
		for _, r := range m.replicas {
			c.askAnew(&r.instance)
		}
	}
	m.life = replication.ProcessOf(in)
	c.considerLoss(m)
}

// checkingRestart reports whether replicas are still being compared with a restarted master.
func (c *Core) checkingRestart(m *master) bool {
	l := &m.loss
	return l.of.RunID != "" && l.text == "" && c.now.Mono-l.since <= lossLook
}

// considerLoss compares a restarted master with the replicas that have not resynchronised yet.
//
// Rule: G-40.
func (c *Core) considerLoss(m *master) {
	if !c.checkingRestart(m) || m.info.Loading {
		return
	}
	l := &m.loss
	for _, r := range m.replicas {
		if r.sdown || !m.keepsLostData(r) || r.infoAt < l.since {
			continue
		}
		// Every restart from an append-only file is uncertain, so reporting those would be noise.
		if found := replication.CompareRestarted(l.of, &m.info, &r.info, r.name); found.Certain || found.Text != "" && m.failsOverOnLoss() {
			l.text, l.since = found.Text, c.now.Mono
			c.logLine(LevelWarning, m.describe(c)+" "+l.text)
			c.touch(&m.instance)
			return
		}
	}
}

// keepsLostData reports whether r still has the data from before the master's restart.
//
// Rule: G-42.
func (m *master) keepsLostData(r *replica) bool { return r.holds(m.loss.of.ReplID) }

func (r *replica) holds(replID string) bool {
	return r.role == replication.Replica && r.record.Holds(&r.info, replID)
}

func (m *master) anyReplicaHolds(replID string) bool {
	return slices.ContainsFunc(m.replicas, func(r *replica) bool { return !r.sdown && r.holds(replID) })
}

// awaitsRestartCheck reports whether lost-master failover withholds leases because
// the master may have restarted and has not been compared with its replicas yet.
//
// Rule: G-44.
func (c *Core) awaitsRestartCheck(m *master) bool {
	if !m.failsOverOnLoss() || m.life.RunID == "" || m.currentInstance() != &m.instance {
		return false
	}
	// Only INFO on the current connection shows which process is running.
	if !m.reportedOnThisConnection() || m.info.RunID != m.life.RunID {
		return true
	}
	return c.now.Mono < m.lostUntil() || c.checkingRestart(m) && slices.ContainsFunc(m.replicas, func(r *replica) bool {
		return !r.sdown && r.infoAt < m.loss.since
	})
}

// lostUntil is the time until which m counts as down because it lost data, or never.
//
// Rule: G-41, B-311.
func (m *master) lostUntil() time.Duration {
	if l := &m.loss; l.text == "" || l.ended || !m.failsOverOnLoss() {
		return never
	}
	return m.loss.since + lossOutage
}

// endLoss lets m count as up again once no replica has the data that it lost.
//
// Rule: G-41.
func (c *Core) endLoss(m *master) {
	if c.now.Mono >= m.lostUntil() || m.anyReplicaHolds(m.loss.of.ReplID) {
		return
	}
	m.loss.ended = true
	c.touch(&m.instance)
}
