package sentinel

import (
	"slices"

	"gosentinel/conf"
	"gosentinel/internal/base/invariant"
	"gosentinel/replication"
)

// durability tracks which changes of the state file have been written. A change is required if later effects must wait for
// it, as for a vote that a crash must not undo. Otherwise it is advisory.
type durability struct {
	seq         Seq           // the latest change of durable state
	durableSeq  Seq           // changes up to this one are saved, or their write has failed and no effect waits for it
	requiredSeq Seq           // the latest change for which effects wait; see markChangedAdvisory
	dirty       bool          // this step has made a change, and must end with a Persist
	saveError   string        // why the last write failed; "" = it succeeded
	slowDisk    bool          // the last write failed or was slow, so peers get to start an election first (E-14)
	waiting     []writeWaiter // masters to schedule when a write completes
}

// Durable returns the state to write now, and the Seq that it covers. It may be called between any two steps. The
// records of unchanged masters are shared between calls, so the caller must not modify them.
//
// Rule: B-1001, C-90.
func (c *Core) Durable() (conf.State, Seq) {
	st := c.globalConf
	st.LogLevel = c.logLevel
	st.MyID = c.myID
	st.CurrentEpoch = uint64(c.epoch)
	st.DenyScriptsReconfig = c.denyScripts
	st.ResolveHostnames = c.resolveHostnames
	st.AnnounceHostnames = c.announceHostnames
	st.VerifyHostnames = c.verifyHostnames
	st.AnnounceIP, st.AnnouncePort = c.announceIP, c.announcePort
	st.SentinelUser, st.SentinelPass = c.peerUser, c.peerPass
	st.Masters = make([]*conf.Master, 0, len(c.masters))
	for _, m := range c.masters {
		if m.saved == nil {
			m.saved = c.savedMaster(m)
		}
		if m.shard == nil {
			st.Masters = append(st.Masters, m.saved)
		}
	}
	for _, rc := range c.clusters {
		f := &conf.Cluster{Name: rc.name, Seeds: rc.seeds, Options: rc.template.options.Clone()}
		for _, m := range rc.shards {
			f.Shards = append(f.Shards, m.saved)
		}
		st.Clusters = append(st.Clusters, f)
	}
	return st, c.seq
}

// RequiredSeq is the latest change that must be saved. Later ones, such as a new data history,
// are advisory: no vote or lease depends on them. For those, the daemon changes only the data history in an edited file.
//
// Rule: C-93, R-8.
func (c *Core) RequiredSeq() Seq { return c.requiredSeq }

// savedMaster builds the saved form of m, with only the peers that count as voters. Once a promotion is announced, it saves
// the promoted replica as the master and the old master as a replica. A Sentinel that crashes before the end of the
// failover then restarts with the new configuration.
//
// Rule: B-1005, C-104, E-21.
func (c *Core) savedMaster(m *master) *conf.Master {
	f := &conf.Master{
		Name:           m.name,
		Addr:           c.endpoint(m.announcedAddr()),
		Options:        m.options.Clone(),
		ConfigEpoch:    uint64(m.configEpoch),
		LeaderEpoch:    uint64(m.ballot.Epoch),
		HasLeaderEpoch: true,
		Replicas:       make([]conf.Endpoint, 0, len(m.replicas)),
		Sentinels:      make([]conf.Peer, 0, len(m.peers)),
	}
	if m.shard != nil {
		f.Nodes = slices.Clone(m.shard.savedNodes) // node IDs; a shard has no saved data history
	} else {
		f.DataHistory = m.copies.history.Format(c.replicaName(m.announcedAddr()))
		f.LostWrites, f.FormerMasters, f.Members = c.savedLostWrites(m), m.savedFormerMasters(), c.savedMembers(m)
	}
	for _, addr := range m.replicaAddresses() {
		if addr.Same(m.announcedAddr()) {
			addr = m.addr
		}
		f.Replicas = append(f.Replicas, c.endpoint(addr))
	}
	for _, p := range m.peers {
		if !p.countsAsVoter() {
			continue
		}
		f.Sentinels = append(f.Sentinels, conf.Peer{Addr: c.endpoint(p.addr), RunID: p.runID})
	}
	return f
}

// endpoint returns an address as it is saved: with its host name only if announce-hostnames is on.
//
// Rule: C-103, R-10.
func (c *Core) endpoint(a replication.Addr) conf.Endpoint {
	return conf.Endpoint{Host: a.Shown(c.announceHostnames), Port: a.Port}
}

// markChanged marks the durable state as changed. Effects that are emitted afterwards wait until it is saved.
func (c *Core) markChanged() {
	c.markChangedAdvisory()
	c.requiredSeq = c.seq
}

// markChangedAdvisory starts a write for which nothing waits, because no vote or lease depends on it.
//
// Rule: R-8.
func (c *Core) markChangedAdvisory() {
	if !c.dirty {
		c.dirty = true
		c.seq++
		invariant.That(c.seq > c.durableSeq, "E-40", "the new change is already marked as durable")
		c.disk.Begin(c.now.Mono, c.totalStallTime)
	}
}

// markMasterChanged records that the saved record of m has changed.
func (c *Core) markMasterChanged(m *master) {
	m.saved = nil
	c.markChanged()
}

// takePersist returns the effect that writes the changes of this step.
func (d *durability) takePersist() Effect {
	d.dirty = false
	return Effect{Action: Persist{Seq: d.seq}}
}

// invalidateSaved makes the next write rebuild the record of m. It does not start a write.
func (m *master) invalidateSaved() { m.saved = nil }
