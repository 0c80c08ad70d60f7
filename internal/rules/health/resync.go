package health

import (
	"fmt"
	"time"
)

const (
	// loopSyncs is the number of full syncs in a row that shows a loop. Two can have separate causes,
	// such as a restart and then a failover.
	loopSyncs = 3
	// stableLink is how long a link must last to end a loop. An output buffer that filled during a full
	// sync can still overflow shortly after it.
	stableLink = 10 * time.Second
)

// Resyncs counts the full syncs that a master has begun since one replica last had a stable link.
// INFO has only the master's total, so a sync counts for each replica that lacks such a link.
//
// Rule: SY-22.
type Resyncs struct {
	masterRunID    string
	total, dropped int64 // the master's counters at the previous INFO
	attempts       int
	overflowed     bool
	unlinkedAt     time.Duration
}

// Observe takes the master's INFO. linked says that the replica is receiving the master's stream.
func (r *Resyncs) Observe(masterRunID, masterInfo string, linked bool, now time.Duration) {
	if !linked {
		r.unlinkedAt = now
	}
	if linked && now >= r.unlinkedAt+stableLink {
		*r = Resyncs{}
		return
	}
	total, dropped := number(masterInfo, "sync_full"), number(masterInfo, "client_output_buffer_limit_disconnections")
	if masterRunID != r.masterRunID {
		*r = Resyncs{masterRunID: masterRunID, unlinkedAt: r.unlinkedAt, total: total, dropped: dropped}
	}
	if total > r.total && !linked {
		r.attempts++
	}
	r.overflowed = r.overflowed || dropped > r.dropped
	r.total, r.dropped = total, dropped
}

// Problem returns "" unless the replica keeps taking full syncs. cause completes a sentence about it.
func (r *Resyncs) Problem(replicaInfo string) (cause, step string) {
	if r.attempts < loopSyncs {
		return "", ""
	}
	const limit = "client-output-buffer-limit for replicas on every server"
	text := fmt.Sprintf("has begun at least %d full syncs without staying in sync", r.attempts)
	switch {
	case failedFile(replicaInfo) != "":
		return text + ", and cannot write its files", "Check its disk space"
	case r.overflowed:
		return text + ", because its output buffer on the master overflows", "Raise " + limit
	}
	// Redis 7.0 counts no overflows, and no server reports that it could not store a snapshot that it received.
	return text, "If the master's log mentions output buffer limits, raise " + limit + ". Otherwise check the replica's log and disk space"
}
