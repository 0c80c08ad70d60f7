package sentinel

import (
	"slices"

	"gosentinel/internal/rules/cluster"
	"gosentinel/sentinel/internal/diagnose"
)

// This file reports slot migrations, and keeps planned switchovers away from them.

// refuseDuringMigration returns the migration that forbids a switchover of m now, or nil. Redis replicas do not
// inherit open slots, so the new master would not know of the migration.
//
// Rule: CL-40.
func (c *Core) refuseDuringMigration(m *master) (why *cluster.SwitchoverRefusal) {
	m.shard.of.eachOpenSlot(func(at *instance, open cluster.Migration, owners []string) {
		if why == nil && slices.Contains(owners, m.shard.owner) {
			why = &cluster.SwitchoverRefusal{Slot: open.Slot, Reporter: c.replicaName(at.addr)}
		}
	})
	return why
}

// interruption describes a migration whose other end a failover has replaced. It returns nil for any other
// migration. at is the master that has reported it.
//
// Rule: CL-82.
func (c *Core) interruption(rc *redisCluster, at *instance, open cluster.Migration) *diagnose.Interruption {
	if rc.view.Owns(open.Peer) {
		return nil
	}
	if open.Importing {
		return &diagnose.Interruption{Slot: open.Slot, IsSourceReplaced: true}
	}
	var target *instance
	if peer := rc.view.Node(open.Peer); peer != nil {
		target = rc.instanceAt(peer.Addr)
	}
	if target == nil {
		return nil // a new master belongs to no shard until it has a slot
	}
	// While the former target is down, only the Sentinels know which node has replaced it.
	return &diagnose.Interruption{Slot: open.Slot, Target: c.subject(target.of.currentInstance()), SourceID: at.of.shard.owner}
}

// interruptionAt returns the first interruption that a master reports, or nil.
func (c *Core) interruptionAt(master *instance) (first *diagnose.Interruption) {
	rc := master.of.shard.of
	if len(rc.member(master.addr).open) == 0 {
		return nil
	}
	rc.eachOpenSlot(func(at *instance, open cluster.Migration, _ []string) {
		if at == master && first == nil {
			first = c.interruption(rc, at, open)
		}
	})
	return first
}

// migrations gathers the slot migrations of a cluster that has a view.
func (c *Core) migrations(rc *redisCluster) diagnose.Migrations {
	all := diagnose.Migrations{OpenSlots: rc.openSlots(), UnchangedFor: c.now.Mono - rc.openChangedAt}
	for _, m := range rc.shards {
		at := m.currentInstance()
		all.IsInterrupted = all.IsInterrupted || c.interruptionAt(at) != nil
		if !at.sdown && (rc.member(at.addr).migratesAtomically || cluster.HasAtomicMigration(at.infoText)) {
			all.Atomic = append(all.Atomic, c.replicaName(at.addr))
		}
	}
	return all
}
