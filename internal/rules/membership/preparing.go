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
