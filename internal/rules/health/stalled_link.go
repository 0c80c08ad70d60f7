package health

import (
	"slices"
	"time"

	"gosentinel/replication"
)

const (
	// LinkSilence is the shortest interruption that matters. A replica acknowledges once a second, and
	// TCP recovers from a shorter outage within about a second.
	LinkSilence = 2 * time.Second
	// stallProof is how long a link must stay stalled while both ends respond. A server that was only
	// paused or busy reads its sockets as soon as it responds again.
	stallProof = 400 * time.Millisecond
	// ackStallProof applies while the replica receives data. One that has just resumed sends its next
	// acknowledgement up to a second later.
	ackStallProof = time.Second + stallProof
	// maxSampleAge allows for two round trips on a congested network. A server that takes longer is slow.
	maxSampleAge = 2 * time.Second
	// linkWatchTime ends a watch that cannot act. By then the outage says little about the network.
	linkWatchTime = 10 * time.Second
	// backlogShare leaves half of the backlog for the writes that arrive while a replica reconnects.
	backlogShare = 2
)

// LinkRepair is what a replication link needs.
type LinkRepair uint8

const (
	// LeaveLink means that the link works, or that a repair is not yet known to help.
	LeaveLink LinkRepair = iota
	// CloseLink means that the replica must close its established link.
	CloseLink
	// RedialLink means that the replica must abandon its connection attempt and start another.
	RedialLink
)

// LinkSample has the latest INFO replies from both ends of a replication link.
type LinkSample struct {
	Master, Replica *replication.Info
	MasterText      string
	// Listed is an entry for the replica in Master.Replicas, or nil.
	Listed *replication.Reported
	// QueriedAt is when the older of the two replies was requested.
	QueriedAt time.Duration
	// Synchronous says that writes wait for the replica's acknowledgements.
	Synchronous bool
}

// LinkWatch finds a replication link that TCP's exponential backoff keeps stalled after a network
// outage. The zero value is not watching.
//
// Rule: B-736.
type LinkWatch struct {
	active    bool
	startedAt time.Duration
	stall     linkStall
	stalledAt time.Duration // when stall was first seen
}

// linkStall is a suspected stall. Any progress gives a different value.
type linkStall struct {
	repair LinkRepair
	offset int64
}

// Start begins a watch, because one end of the link responds again after an outage.
func (w *LinkWatch) Start(now time.Duration) { *w = LinkWatch{active: true, startedAt: now} }

// Stop ends the watch.
func (w *LinkWatch) Stop() { *w = LinkWatch{} }

// Active reports whether the watch needs more samples.
func (w *LinkWatch) Active() bool { return w.active }

// Age returns the time since Start.
func (w *LinkWatch) Age(now time.Duration) time.Duration { return now - w.startedAt }

// Observe returns the repair that the link needs. The caller calls Stop when it has made the repair.
func (w *LinkWatch) Observe(s LinkSample, now time.Duration) LinkRepair {
	if !w.active || w.Age(now) > linkWatchTime {
		w.Stop()
		return LeaveLink
	}
	if s.QueriedAt < w.startedAt || now-s.QueriedAt > maxSampleAge {
		w.stall = linkStall{}
		return LeaveLink
	}
	stall := s.stall()
	if stall.repair == LeaveLink {
		w.Stop()
		return LeaveLink
	}
	if stall != w.stall {
		w.stall, w.stalledAt = stall, now
	}
	proof := stallProof
	if stall.repair == CloseLink && s.Replica.LastIO < LinkSilence {
		proof = ackStallProof
	}
	if s.QueriedAt < w.stalledAt+proof {
		return LeaveLink
	}
	return stall.repair
}

func (s LinkSample) stall() linkStall {
	master, replica := s.Master, s.Replica
	if master.Loading || replica.Loading || replica.Syncing || !s.sameHistory() {
		return linkStall{}
	}
	entry := s.newestEntry()
	if entry.listed && !entry.Online {
		return linkStall{} // the master is preparing or sending a snapshot
	}
	if !replica.LinkUp {
		if entry.acknowledging || replica.LinkDown < LinkSilence {
			return linkStall{} // the connection attempt has succeeded, or has only just begun
		}
		return linkStall{repair: RedialLink}
	}
	if entry.listed && !s.backlogCovers(replica.Offset) {
		return linkStall{} // the old link can still deliver what a new one would need a full sync for
	}
	// Each direction has its own retransmission timer, so either can recover without the other.
	// Missing acknowledgements alone are weak evidence: a busy replica sends them seconds apart. In
	// synchronous mode they matter, and the proxies' WAIT makes a working replica send them promptly.
	if s.Synchronous && entry.listed && !entry.acknowledging {
		return linkStall{CloseLink, entry.offset}
	}
	if replica.Offset < master.MasterOffset && replica.LastIO >= LinkSilence {
		return linkStall{CloseLink, replica.Offset}
	}
	return linkStall{}
}

// sameHistory reports whether the master continues the replica's data. A master that has restarted may
// have less, and a replica must not be hurried into copying that.
func (s LinkSample) sameHistory() bool {
	interruption := max(s.Replica.LinkDown, s.Replica.LastIO)
	if s.Master.Uptime > 0 && s.Master.Uptime <= interruption {
		return false
	}
	if s.Replica.ReplID == s.Master.ReplID {
		return true
	}
	promoted := s.Replica.ReplID == s.Master.ReplID2
	return promoted && !s.Replica.LinkUp && s.Replica.Offset < s.Master.SecondOffset
}

// BlocksWrites reports whether the master must close its end too, in a group whose writes need that many
// replicas. The replica's FIN waits behind the stalled data, and a member does not count while the
// master lists its old link (SY-3). A Sentinel can only close all of a master's links together, so each
// must be able to continue with a partial sync.
func (s LinkSample) BlocksWrites(needed int) bool {
	own := s.newestEntry()
	if !own.listed || own.acknowledging {
		return false
	}
	working := 0
	entries := s.entries()
	for _, e := range entries {
		hasLoaded := e.Online && e.offset > 0
		if !hasLoaded || !s.backlogCovers(e.offset) {
			return false
		}
		hasStalledLink := slices.ContainsFunc(entries, func(o masterEntry) bool { return o.isAt(e.Reported) && !o.acknowledging })
		if !hasStalledLink {
			working++
		}
	}
	return working < needed
}

func (s LinkSample) backlogCovers(offset int64) bool {
	return s.Master.MasterOffset-offset <= number(s.MasterText, "repl_backlog_size")/backlogShare
}

// masterEntry is the master's view of a link.
type masterEntry struct {
	replication.Reported
	listed, acknowledging bool
	offset                int64 // acknowledged
}

func (e masterEntry) isAt(r replication.Reported) bool { return e.Host == r.Host && e.Port == r.Port }

func (s LinkSample) entries() (entries []masterEntry) {
	for r, offset := range replication.Acknowledged(s.MasterText) {
		entries = append(entries, masterEntry{Reported: r, listed: true, offset: offset})
	}
	k := 0
	for _, seconds := range replication.SecondsSinceAck(s.MasterText) {
		entries[k].acknowledging = seconds < int64(LinkSilence/time.Second)
		k++
	}
	return entries
}

// newestEntry returns the master's last entry for the replica. Earlier ones are links that the replica
// has closed without the master noticing yet.
func (s LinkSample) newestEntry() masterEntry {
	for _, e := range slices.Backward(s.entries()) {
		if s.Listed != nil && e.isAt(*s.Listed) {
			return e
		}
	}
	return masterEntry{}
}
