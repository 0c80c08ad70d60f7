package replication

import (
	"fmt"

	"gosentinel/internal/base/plural"
)

// Process is a master's state as of one INFO reply. The zero value is unknown.
type Process struct {
	RunID   string
	ReplID  string
	Offset  int64
	Keys    int64
	AOFSize int64
	// NoBacklog says that ReplID lasts only until a replica connects.
	NoBacklog bool
}

// ProcessOf extracts the Process from an INFO reply.
func ProcessOf(in *Info) Process {
	return Process{in.RunID, in.ReplID, in.position(), in.Keys, in.AOFSize, in.NoBacklog}
}

// Loss describes what a restarted master lacks compared with a replica. The
// zero value means that nothing is missing.
type Loss struct {
	// Text completes a sentence about the master.
	Text string
	// Certain is false if the master loaded a file that may be complete but has no
	// replication ID to prove it, such as an append-only file.
	Certain bool
}

// CompareRestarted compares a restarted master with a replica that still holds
// the replication ID of the master's previous process.
//
// Deprecated: The Sentinel no longer uses this comparison; docs/spec/best-copy.md has its rules.
func CompareRestarted(before Process, master, replica *Info, replicaName string) Loss {
	if master.ReplID2 == before.ReplID {
		// The offset at which the new history starts does not move when clients write.
		if behind := replica.position() - (master.SecondOffset - 1); behind > 0 {
			return Loss{fmt.Sprintf("restarted %s behind %s", plural.Count(int(behind), "byte"), replicaName), true}
		}
		return Loss{}
	}
	switch {
	case replica.Empty:
		return Loss{}
	case master.Empty:
		return Loss{fmt.Sprintf("restarted empty after holding %s; %s has %d", plural.Count(int(before.Keys), "key"), replicaName, replica.Keys), true}
	case master.AOFSize > 0 && master.AOFSize < before.AOFSize:
		return Loss{fmt.Sprintf("restarted with an append-only file of %s, down from %d; %s has the data", plural.Count(int(master.AOFSize), "byte"), before.AOFSize, replicaName), true}
	case master.AOFSize == 0 && master.Keys < replica.Keys:
		return Loss{fmt.Sprintf("restarted without its replication history and with %s; %s has %d", plural.Count(int(master.Keys), "key"), replicaName, replica.Keys), true}
	case replica.position() < before.Offset:
		// The replica is known to lack writes, and the master is not: a failover could only lose data.
		return Loss{}
	}
	return Loss{Text: fmt.Sprintf("restarted without its replication history; %s has it up to offset %d", replicaName, replica.position())}
}
