package divergence

import (
	"slices"

	"gosentinel/replication"
)

// Copy is a way in which a server receives the master's writes.
type Copy string

// The copies. LateReplica and Replay apply a write after a TTL that was running at the time has passed.
const (
	PromptReplica Copy = "prompt replica"
	LateReplica   Copy = "late replica"
	Replay        Copy = "replay" // of the append-only file, after a crash
)

// Feature is a kind of data without which a bug has no effect.
type Feature string

// The features.
const (
	KeyTTLs        Feature = "keys with a TTL"
	FieldTTLs      Feature = "hash field TTLs"
	ConsumerGroups Feature = "consumer groups"
)

// Bug is one way in which a copy differs from the master. Its texts are Markdown.
//
// Rule: M-38.
type Bug struct {
	ID       string
	Versions []replication.Version // those of Tested that have it
	Since    replication.Version   // the Redis version that added the option, if the commands are older
	Copies   []Copy
	Commands []string // any of them can cause it
	Needs    Feature  // or ""
	// LosesValues means that the copy lacks a value that a client has written. Otherwise it has
	// surplus data or other bookkeeping.
	LosesValues bool

	Trigger, Effect, Workaround string
}

// Affects reports whether that copy differs on a server of version v. An untested version counts as
// the next tested one of its product, or as the last.
func (b Bug) Affects(v replication.Version, c Copy) bool {
	if !v.Known() || isOlder(v, b.Since) || !slices.Contains(b.Copies, c) {
		return false
	}
	var nearest replication.Version
	for _, tested := range Tested {
		if tested.Valkey != v.Valkey {
			continue
		}
		nearest = tested
		if !isOlder(tested, v) {
			break
		}
	}
	return slices.Contains(b.Versions, nearest)
}

func isOlder(a, b replication.Version) bool {
	return a.Major < b.Major || (a.Major == b.Major && a.Minor < b.Minor)
}
