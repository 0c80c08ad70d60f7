package sim

import (
	"fmt"
	"slices"
	"time"
)

// Migration is a slot that is half moved: both ends have it open, and the target has one of its keys. The simulator
// moves slots only as whole shards, so a migration ends by being rolled back.
type Migration struct {
	slot     int
	from, to *Instance
	openedAt time.Duration
	seenBy   map[*Node]uint64 // Sentinels that have had time to poll one of its ends, and in which of their lives, from 1
}

// openSlot is a MIGRATING or IMPORTING state of a node. It is in nodes.conf, so it survives a restart.
type openSlot struct {
	of   *Migration
	text string // as CLUSTER NODES shows it
}

// OpenSlot starts to migrate the first slot of a shard to another master, as redis-cli --cluster reshard does. It returns
// nil unless both masters are serving and can reach each other.
func (c *RedisCluster) OpenSlot(shard int, to *Instance) *Migration {
	from := c.Owner(shard)
	if from == nil || from == to || !from.Serves(shard) || to.paused || !to.node.ok || !to.node.votes() || !from.node.reaches(to) {
		return nil
	}
	slot, _ := c.Slots(shard)
	m := &Migration{slot: slot, from: from, to: to, openedAt: c.w.now, seenBy: map[*Node]uint64{}}
	from.node.open = append(from.node.open, openSlot{m, fmt.Sprintf(" [%d->-%s]", slot, to.node.me.id)})
	to.node.open = append(to.node.open, openSlot{m, fmt.Sprintf(" [%d-<-%s]", slot, from.node.me.id)})
	to.node.importKey()
	c.migrations = append(c.migrations, m)
	return m
}

// CloseSlots rolls back all migrations.
func (c *RedisCluster) CloseSlots() {
	for len(c.migrations) > 0 {
		c.closeSlot(c.migrations[0])
	}
}

// closeSlot moves the key back and sets the slot STABLE at both ends.
func (c *RedisCluster) closeSlot(m *Migration) {
	for _, i := range []*Instance{m.from, m.to} {
		i.node.open = slices.DeleteFunc(i.node.open, func(o openSlot) bool { return o.of == m })
	}
	m.from.node.importKey()
	c.migrations = slices.DeleteFunc(c.migrations, func(o *Migration) bool { return o == m })
}

// importKey counts a RESTORE-ASKING, which the connected replicas execute too.
func (b *member) importKey() {
	for _, i := range b.of.nodes {
		if i == b.i || i.Synced() && i.node.me.master == b.me.id && b.reaches(i) {
			i.node.imported++
		}
	}
}

// commandStats is INFO commandstats, reduced to the line that Sentinels read.
func (b *member) commandStats() string {
	text := "# Commandstats\r\n"
	if b.imported > 0 {
		text += fmt.Sprintf("cmdstat_restore-asking:calls=%d,usec=14,usec_per_call=14.00,rejected_calls=0,failed_calls=0\r\n", b.imported)
	}
	return text
}
