package membership

import (
	"math"

	"gosentinel/replication"
)

// PreparingPriority is the replica-priority of a supervised server that has started from a snapshot,
// until its append-only file is written. INFO has no other field through which the supervisor can
// announce that from the server's first reply on. To a Sentinel that does not know the value, it
// is merely the worst priority.
const PreparingPriority = math.MaxInt32

// Preparing reports whether a server would lose the writes that it accepts now if it were killed,
// although it is configured with an append-only file.
func Preparing(in *replication.Info) bool {
	return in.Role == replication.Replica && in.Priority == PreparingPriority
}

// ShortenedPriority is the replica-priority of a supervised server whose append-only file has lost synced
// writes, until it has copied a master or become one. It is a marker like PreparingPriority, so no
// Sentinel can compare the server's copy before it knows of the loss.
const ShortenedPriority = PreparingPriority - 1

// Shortened reports whether a server has only what was left in such a file.
//
// Rule: SY-32.
func Shortened(in *replication.Info) bool {
	return in.Role == replication.Replica && in.Priority == ShortenedPriority && in.LinkDown < 0
}
