package sentinel

import (
	"time"

	"gosentinel/replication"
)

// This file schedules the INFO queries from which replication.Lag measures lag.
//
// Rule: O-22.

const (
	// notableLag is the number of bytes above which a lag, or a possible one, is worth extra queries.
	// It exceeds what the hello messages of three Sentinels add to an idle master in an INFO period.
	notableLag = 4 << 10
	// lagReplyTime is how long a replica may take to reply before its last measurement is outdated.
	lagReplyTime = 2 * time.Second
)

// lagState is what the lag of a master's replicas is measured with.
type lagState struct {
	head    replication.Head // the newest known offset, against which lag is measured
	lagging bool             // a linked replica was found to lag since the master's last INFO reply (O-22)
}

// observeLag updates the lag measurement from the INFO reply that has just been parsed, and schedules extra queries if
// a replica may be notably behind.
func (c *Core) observeLag(i *instance) {
	m, notable := i.of, int64(notableLag)
	if m.options.MaxLag > 0 {
		notable = min(notable, int64(m.options.MaxLag))
	}
	if r := i.replica; r != nil {
		r.lag.Reply(r.info.Offset)
		if c.hasForeignReplID(r) {
			return
		}
		m.head.ObserveReplica(&r.info)
		// Repeat the measurement soon, so that a short spike is not reported for a whole INFO period.
		isLinked := r.role == replication.Replica && r.info.LinkUp
		if isLinked && r.lag.Bytes() > notable && !m.lagging {
			m.lagging = true
			c.touch(&m.instance)
		}
		return
	}
	m.lagging = false
	c.observeShutdown(m) // a master may be waiting for a lagging replica after SHUTDOWN
	if i.role != replication.Master || i.info.Loading {
		return
	}
	m.head.ObserveMaster(&i.info)
	c.observeStreams(m) // records its rejected writes, its offset over time and the replicas' full syncs
	// By its next periodic query, a replica that is seconds behind would have passed this offset.
	for _, r := range m.replicas {
		if !r.sdown && r.connected() && m.head.Ahead(r.info.Offset) > notable {
			c.requestInfoNow(&r.instance)
		}
	}
}

// lagOf is r's replication lag in bytes; known is false if r has never replied or holds another data set.
func (c *Core) lagOf(r *replica) (bytes int64, known bool) {
	if r.infoAt == never || c.hasForeignReplID(r) {
		return 0, false
	}
	return c.lagBytes(r), true
}

// lagBytes is r's replication lag, provided that it holds the master's data set. Without a fresh measurement, it is the
// upper bound: everything that was written since r's last known offset.
func (c *Core) lagBytes(r *replica) int64 {
	isOverdue := r.infoPoll.isAwaited && c.now.Mono-r.infoQueriedAt > lagReplyTime
	// A frozen replica cannot be measured, and must not keep its last good figure.
	if r.sdown || !r.connected() || r.infoError || isOverdue {
		return r.of.head.Ahead(r.info.Offset)
	}
	return r.lag.Bytes()
}

// reset discards the measurement at a master switch, because the known offset belongs to the former master's stream.
func (s *lagState) reset() { *s = lagState{} }
