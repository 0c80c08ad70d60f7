package sentinel

import (
	"slices"
	"time"

	"gosentinel/replication"
)

// This file collects the facts from which replication.Assess decides whether a
// replica has its master's data.
//
// Rule: B-711, ADR 0004.

// evidence assesses r's latest INFO.
func (c *Core) evidence(r *replica) replication.Evidence {
	m := r.of
	if r.infoAt != never && r.connected() && !r.reportedOnThisConnection() {
		return replication.Unreported
	}
	// The master is known to have less than this replica, however old the replica's copy is.
	if c.now.Mono < m.lostUntil() && m.keepsLostData(r) {
		return replication.HasData
	}
	if m.shard != nil && m.shard.mayHoldOtherShard(r) {
		return replication.OtherHistory
	}
	if m.isOnlyCopy(r) {
		return replication.HasData
	}
	return replication.Assess(&r.info, &r.record, m.history())
}

// isOnlyCopy reports whether promoting r cannot destroy data: the master is back as an
// empty replica, every replica responds, and those with keys share r's replication ID.
func (m *master) isOnlyCopy(r *replica) bool {
	in := &m.info
	if m.role != replication.Replica || !m.reportedOnThisConnection() || !in.Empty || in.Loading || in.Syncing || in.LinkUp || r.info.Empty {
		return false
	}
	return !slices.ContainsFunc(m.replicas, func(o *replica) bool {
		return o.sdown || !o.reportedOnThisConnection() || o.info.Loading || !o.info.Empty && o.info.ReplID != r.info.ReplID
	})
}

// observeReplica adds the INFO that has just been read to r's record.
func (c *Core) observeReplica(r *replica) {
	m, synced := r.of, r.record.SyncedID
	r.record.Observe(replication.Observation{
		Info: &r.info, At: c.now.Mono, Follows: r.followsAddr(m.addr) || r.info.LinkUp && m.serves(r),
		Interrupted: min(c.now.Mono, r.interruptedAt),
	})
	r.interruptedAt = farAway
	// A master takes a new replication ID when its first replica connects.
	if r.record.SyncedID != synced && m.infoAt != never && m.role == replication.Master && !m.sdown && m.info.ReplID != r.record.SyncedID {
		c.askAnew(&m.instance)
	}
}

// noteInterruption records when r stopped responding. A connection to a host that
// lost power stays open, so the first unanswered PING bounds that time too.
func (c *Core) noteInterruption(r *replica) {
	if !r.connected() {
		r.interruptedAt = min(r.interruptedAt, c.now.Mono, r.link.wellAt+c.params.pingPeriod)
	}
}

// reportedOnThisConnection reports whether i's INFO came from the process that is
// connected now. After a reconnect, an earlier reply may describe another process.
func (i *instance) reportedOnThisConnection() bool {
	return i.connected() && i.infoAt >= i.link.cmd.triedAt
}

// history is a master's replication.History.
type history master

func (m *master) history() *history { return (*history)(m) }

func (h *history) Known() bool { return h.anyID(func(string) bool { return true }) }

func (h *history) Contains(id string) bool {
	return h.anyID(func(known string) bool { return known == id })
}

// anyID reports whether match holds for a replication ID of the master's data: its
// own, or one that a replica is known to have received from it. A Sentinel that
// started during the outage has neither, and trusts the replicas that follow the
// master and have had a link.
func (h *history) anyID(match func(id string) bool) bool {
	known := false
	found := func(id string) bool {
		known = known || id != ""
		return id != "" && match(id)
	}
	serving := h.info.Role == replication.Master && !h.info.Loading
	if found(h.life.ReplID) || found(h.loss.of.ReplID) || serving && found(h.info.ReplID) ||
		slices.ContainsFunc(h.replicas, func(r *replica) bool { return found(r.record.SyncedID) }) {
		return true
	}
	return !known && slices.ContainsFunc(h.replicas, func(r *replica) bool {
		return r.info.Role == replication.Replica && r.info.LinkDown >= 0 && r.followsAddr(h.addr) && found(r.info.ReplID)
	})
}

func (h *history) GrewFrom(id string) bool {
	if id == "" || id == replication.NoReplID {
		return false
	}
	return h.info.ReplID2 == id || slices.ContainsFunc(h.replicas, func(r *replica) bool {
		return r.info.ReplID2 == id && h.Contains(r.info.ReplID)
	})
}

func (h *history) Newest() int64 { return (*master)(h).newestOffset() }

// agreementDelay is how much later than down-after the Sentinels may agree on a failure:
// one PING period until they notice it, and one for their replies.
const agreementDelay = 2 * time.Second

// LastServed also counts a late ODOWN, which means that peers reached the master for longer than this Sentinel did.
func (h *history) LastServed() time.Duration {
	if h.link.wellAt > 0 && h.sdown && h.odownSince >= h.sdownSince && h.role != replication.Replica {
		return max(h.lastResponse(), h.odownSince-h.downAfter-agreementDelay)
	}
	return h.lastResponse()
}

func (h *history) LinkDeadline() time.Duration { return h.lastResponse() - linkDownFactor*h.downAfter }

// lastResponse is when the master last responded to this Sentinel as a master.
func (h *history) lastResponse() time.Duration {
	if h.role == replication.Replica {
		return min(h.link.wellAt, h.roleSince)
	}
	return h.link.wellAt
}

// hasForeignReplID reports whether r's replication ID is known not to be one of m's.
// Its offset then cannot be compared with the offsets of other replicas.
func (m *master) hasForeignReplID(r *replica) bool {
	h := m.history()
	return r.info.ReplID != "" && !h.Contains(r.info.ReplID) && !h.Contains(r.info.ReplID2) && h.Known()
}
