package cluster

import "fmt"

// RiskKind is a way in which a promotion could lose or fork keys that the failed master still has.
type RiskKind uint8

// A shard with any of these risks gets no automatic promotion.
const (
	RiskOpenSlot        RiskKind = iota // a node reports a migration that involves the shard
	RiskUnseenMigration                 // a failed shard has imported keys since its master was last polled
	RiskOutdatedSlots                   // a replica lists other slots for its master than the cluster does
	RiskStaleReplicas                   // no replica is known to have the shard's data
)

// Risk is the reason why promoting a replica of a shard is unsafe.
//
// Rule: CL-41 to CL-43.
type Risk struct {
	Kind RiskKind
	// Source names the evidence: the node that reports the open Slot, the importing shard, or the replica.
	Source string
	Slot   int
	// Known is an open slot of the importing shard, or nil.
	Known *Risk
	// Lacks says why the replica of RiskStaleReplicas is not trusted.
	Lacks string
}

// String describes the risk.
func (r *Risk) String() string {
	switch r.Kind {
	case RiskOpenSlot:
		return fmt.Sprintf("slot %d is being migrated (reported by %s), and a promotion could lose or fork its keys", r.Slot, r.Source)
	case RiskOutdatedSlots:
		return "replica " + r.Source + " lists other slots for its master than the cluster does, and a promotion could undo a slot migration"
	case RiskStaleReplicas:
		return "no replica is known to have the shard's data (" + r.Source + ": " + r.Lacks + ")"
	}
	unseen := r.Source + " has imported keys since its master was last polled, so a slot migration between failed masters may be unfinished"
	if r.Known == nil {
		return unseen
	}
	return r.Known.String() + "; also, " + unseen
}

// SwitchoverRefusal is a migration that forbids a planned switchover. A Redis replica does not know its master's
// open slots, so after its promotion the keys that have moved are unreachable.
//
// Rule: CL-40.
type SwitchoverRefusal struct {
	Slot     int
	Reporter string // the address of the node that reports the migration
}

// String describes the migration and what to do.
func (r *SwitchoverRefusal) String() string {
	return fmt.Sprintf("slot %d is being migrated (reported by %s), and a switchover could lose its keys. Try again when the migration has ended; "+
		"`gosentinel status` shows how to finish one that was interrupted", r.Slot, r.Reporter)
}
