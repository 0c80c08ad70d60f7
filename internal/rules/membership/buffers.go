package membership

import "time"

const mebibyte = 1 << 20

// Buffers are the sizes, in bytes, that decide whether a returning replica needs a full sync, and
// whether a full sync can finish under writes.
type Buffers struct {
	Backlog, ReplicaOutput int64
}

// BuffersFor sizes them for a server's maxmemory, which is 0 if there is no limit. More data takes
// longer to load, so more is written meanwhile.
//
// Rule: M-18.
func BuffersFor(maxMemory int64) Buffers {
	const (
		// The backlog is always in use and counts toward maxmemory, so its share is small.
		backlogShare = 16
		// The output buffer exists only during a full sync, and shares the spare memory with the fork.
		outputShare   = 4
		serverBacklog = mebibyte       // the server's default
		serverOutput  = 256 * mebibyte // the server's default hard limit
	)
	if maxMemory == 0 {
		return Buffers{Backlog: 64 * mebibyte, ReplicaOutput: 1024 * mebibyte}
	}
	// A small container has no room for the server's default.
	leastOutput := min(serverOutput, maxMemory/2)
	return Buffers{Backlog: max(maxMemory/backlogShare, serverBacklog), ReplicaOutput: max(maxMemory/outputShare, leastOutput)}
}

const (
	// stormGap ends a series of full syncs. It is longer than the pause that SlowsSyncs causes.
	stormGap = 30 * time.Second
	// stormExcess is how many more full syncs than replicas a series must have. Each replica may need one.
	stormExcess = 3
	// StormDelay is the repl-diskless-sync-delay, in seconds, during such a series. It is the server's default.
	StormDelay = 5
)

// ForkBrake notices a replica that requests one full sync after another. Each forks the master.
//
// Rule: M-18.
type ForkBrake struct {
	total, before int64 // sync_full now, and before the series
	grewAt        time.Duration
	on            bool
}

// SlowsSyncs takes the server's sync_full and connected_slaves, and reports whether it should delay full syncs.
func (b *ForkBrake) SlowsSyncs(total, replicas int64, now time.Duration) bool {
	if now >= b.grewAt+stormGap {
		b.before, b.on = b.total, false
	}
	if total != b.total {
		b.total, b.grewAt = total, now
	}
	b.on = b.on || b.total-b.before >= replicas+stormExcess
	return b.on
}
