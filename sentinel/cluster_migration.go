package sentinel

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/cluster"
	"gosentinel/sentinel/internal/diagnose"
)

// This file reports slot migrations, and keeps planned switchovers away from them.

// refuseDuringMigration returns why the master m must not be switched over now, or "". A Redis replica does
// not know its master's open slots. After its promotion, the keys that have moved are unreachable.
//
// Rule: CL-40.
func (c *Core) refuseDuringMigration(m *master) (why string) {
	m.shard.of.eachOpenSlot(func(at *instance, open cluster.Migration, owners []string) {
		if why == "" && slices.Contains(owners, m.shard.owner) {
			why = fmt.Sprintf("slot %d is being migrated (reported by %s), and a switchover could lose its keys. Try again when the migration has ended; "+
				"`gosentinel status` shows how to finish one that was interrupted", open.Slot, c.replicaName(at.addr))
		}
	})
	return why
}

// slotOpenOnlyWith finds a migration whose only record names a node. CLUSTER FORGET of that node deletes the record.
//
// Rule: CL-60.
func (rc *redisCluster) slotOpenOnlyWith(node string) (slot int, found bool) {
	var named, others []int
	rc.eachOpenSlot(func(_ *instance, open cluster.Migration, _ []string) {
		if open.Peer == node {
			named = append(named, open.Slot)
		} else {
			others = append(others, open.Slot)
		}
	})
	for _, slot := range named {
		if !slices.Contains(others, slot) {
			return slot, true
		}
	}
	return 0, false
}

// finishCommand is never redis-cli --cluster fix, which can lose the source's keys on Redis 8.
func (rc *redisCluster) finishCommand() string {
	return advice.Gosentinel("finish-migration", rc.name)
}

// interruption describes a migration whose other end a failover has replaced, with its repair. It returns ""
// for any other migration. at is the master that has reported it.
//
// Rule: CL-82.
func (c *Core) interruption(rc *redisCluster, at *instance, open cluster.Migration) (cause, step string) {
	if rc.view.Owns(open.Peer) {
		return "", ""
	}
	if open.Importing {
		return fmt.Sprintf("the migration of slot %d was interrupted by a failover of its source", open.Slot), "Run " + rc.finishCommand()
	}
	var target *instance
	peer := rc.view.Node(open.Peer)
	if peer != nil {
		target = rc.instanceAt(peer.Addr)
	}
	if target == nil {
		return "", "" // a new master belongs to no shard until it has a slot
	}
	// While the former target is down, only the Sentinels know which node has replaced it.
	reopen := c.nodeCommand(target.of.currentInstance(), "CLUSTER", "SETSLOT", itoa(open.Slot), "IMPORTING", at.of.shard.owner)
	return fmt.Sprintf("the migration of slot %d was interrupted by a failover of its target", open.Slot), "Run " + reopen + " and then " + rc.finishCommand()
}

// interruptionAt returns the first interruption that a master reports, or "".
func (c *Core) interruptionAt(master *instance) (cause, step string) {
	rc := master.of.shard.of
	if len(rc.member(master.addr).open) == 0 {
		return "", ""
	}
	rc.eachOpenSlot(func(at *instance, open cluster.Migration, _ []string) {
		if at == master && cause == "" {
			cause, step = c.interruption(rc, at, open)
		}
	})
	return cause, step
}

func (c *Core) hasInterruption(master *instance) bool {
	cause, _ := c.interruptionAt(master)
	return cause != ""
}

// findMigrations reports the migrations that no failover has interrupted.
//
// Rule: CL-82.
func (c *Core) findMigrations(rc *redisCluster, add addFinding) {
	var open []int
	var atomic []string
	for _, m := range rc.shards {
		at := m.currentInstance()
		if c.hasInterruption(at) {
			return // findShard reports it
		}
		if !at.sdown && (rc.member(at.addr).migratesAtomically || cluster.HasAtomicMigration(at.infoText)) {
			atomic = append(atomic, c.replicaName(at.addr))
		}
	}
	first := &rc.shards[0].instance
	if atomic != nil {
		add(diagnose.CodeSlotsMoving, first, "an atomic slot migration is running on %s", strings.Join(atomic, ", ")).Advise("Wait for it before you restart a node")
	}
	rc.eachOpenSlot(func(_ *instance, m cluster.Migration, _ []string) { open = append(open, m.Slot) })
	if open == nil {
		return
	}
	count, fix := plural.Count(rc.openSlots(), "slot"), rc.finishCommand()
	if c.now.Mono-rc.openChangedAt > diagnose.StaleAfter {
		add(diagnose.CodeSlotsLost, first, "%s in migration for more than %s", count, plural.Count(int(diagnose.StaleAfter/time.Minute), "minute")).Advise("To finish the migration, run %s", fix)
		return
	}
	add(diagnose.CodeSlotsMoving, first, "%s in migration, starting at slot %d", count, slices.Min(open)).Advise("Wait for it before you restart a node or, if its tool has stopped, run %s", fix)
}
