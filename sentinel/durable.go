package sentinel

import (
	"slices"

	"gosentinel/conf"
	"gosentinel/internal/base/invariant"
	"gosentinel/replication"
)

// durability tracks which changes of the state file have been written.
type durability struct {
	seq         Seq // of the last change of durable state
	durableSeq  Seq // all writes up to here have returned well, or are carried on without
	requiredSeq Seq // of the last change for which effects wait; see changeAdvisory
	dirty       bool
	saveError   string
	slowDisk    bool // the last write failed or took long (E-14)
	waiting     []waiting
}

// Durable is the state to write now, and the Seq that it covers. Masters that
// did not change since the last call are shared with it, immutable: the cost is
// that of the changes. It may be called between any two steps.
//
// Rule: B-1001, C-90.
func (c *Core) Durable() (conf.State, Seq) {
	st := c.general
	st.LogLevel = c.logLevel
	st.MyID = c.myID
	st.CurrentEpoch = uint64(c.epoch)
	st.DenyScriptsReconfig = c.denyScripts
	st.ResolveHostnames = c.resolveHostnames
	st.AnnounceHostnames = c.announceHostnames
	st.AnnounceIP, st.AnnouncePort = c.announceIP, c.announcePort
	st.SentinelUser, st.SentinelPass = c.peerUser, c.peerPass
	st.Masters = make([]*conf.Master, 0, len(c.masters))
	for _, m := range c.masters {
		if m.saved == nil {
			m.saved = c.record(m)
		}
		if m.shard == nil {
			st.Masters = append(st.Masters, m.saved)
		}
	}
	for _, rc := range c.clusters {
		f := &conf.Cluster{Name: rc.name, Seeds: rc.seeds, Options: rc.proto.options.Clone()}
		for _, m := range rc.shards {
			f.Shards = append(f.Shards, m.saved)
		}
		st.Clusters = append(st.Clusters, f)
	}
	return st, c.seq
}

// RequiredSeq is the latest change that must be saved. Later ones, such as a new data history,
// are advisory: no vote or lease depends on them.
//
// Rule: C-93, R-8.
func (c *Core) RequiredSeq() Seq { return c.requiredSeq }

// record is what the file holds of m: of the peers those that count. While its failover is announced and not
// finished, the promoted replica already stands as the master, and the old
// master in that replica's place.
//
// Rule: B-1005, C-104, E-21.
func (c *Core) record(m *master) *conf.Master {
	f := &conf.Master{
		Name:           m.name,
		Addr:           c.endpoint(m.current()),
		Options:        m.options.Clone(),
		ConfigEpoch:    uint64(m.configEpoch),
		LeaderEpoch:    uint64(m.ballot.Epoch),
		HasLeaderEpoch: true,
		Replicas:       make([]conf.Endpoint, 0, len(m.replicas)),
		Sentinels:      make([]conf.Peer, 0, len(m.peers)),
	}
	if m.shard != nil {
		f.Nodes = slices.Clone(m.shard.known)
	} else {
		f.DataHistory = m.copies.history.Format(c.replicaName(m.current()))
		f.LostWrites, f.FormerMasters, f.AdoptedFrom = c.savedLostWrites(m), m.savedFormerMasters(), c.savedAdoptedFrom(m)
	}
	for _, addr := range m.addresses() {
		if addr.Same(m.current()) {
			addr = m.addr
		}
		f.Replicas = append(f.Replicas, c.endpoint(addr))
	}
	for _, p := range m.peers {
		if !p.counts() {
			continue
		}
		f.Sentinels = append(f.Sentinels, conf.Peer{Addr: c.endpoint(p.addr), RunID: p.runID})
	}
	return f
}

// endpoint is an address as the file spells it.
//
// Rule: C-103, R-10.
func (c *Core) endpoint(a replication.Addr) conf.Endpoint {
	return conf.Endpoint{Host: a.Shown(c.announceHostnames), Port: a.Port}
}

// change marks the durable state as changed by this step.
func (c *Core) change() {
	c.changeAdvisory()
	c.requiredSeq = c.seq
}

// changeAdvisory starts a write for which nothing waits, because no vote or lease depends on it.
//
// Rule: R-8.
func (c *Core) changeAdvisory() {
	if !c.dirty {
		c.dirty = true
		c.seq++
		invariant.That(c.seq > c.durableSeq, "E-40", "the new change is already marked as durable")
		c.disk.Begin(c.now.Mono, c.stalled)
	}
}

// changeMaster is change, for what the file holds of m.
func (c *Core) changeMaster(m *master) {
	m.saved = nil
	c.change()
}

// takePersist returns the effect that writes the changes of this step.
func (d *durability) takePersist() Effect {
	d.dirty = false
	return Effect{Action: Persist{Seq: d.seq}}
}

// invalidateSaved makes the next write rebuild the record of m. It does not start a write.
func (m *master) invalidateSaved() { m.saved = nil }
