package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/sys/respio"
)

// This file copies keys from a temporary server to their owners. It uses DUMP and RESTORE instead of MIGRATE,
// which would shift expiry times, and would need the owners' passwords and certificates in that server.
//
// Rule: M-87.

// AllDatabases is a value of Selection.Database.
const AllDatabases = -1

// Selection says which keys a copy writes.
type Selection struct {
	Pattern  string // "" fills an empty cluster
	Database int
	Replace  bool
}

// keyCounts are predicted by the first pass over the input, and counted again by the second.
type keyCounts struct{ matching, existing int64 }

type keyCopy struct {
	Selection
	owners []*owner
	// bySlot has the owner of each slot of a cluster, and is nil for a group.
	bySlot []*owner
	// lost has the only slots to write, or is nil.
	lost [][2]int
	// slotInputs has the input that has keys in each slot.
	slotInputs [cluster.Slots]*Input
	group      *Group
	// stalls has the time that a server needs to load each large key.
	stalls  map[keyID]time.Duration
	written *ledger // nil before the first write
	keyCounts
}

func (c *keyCopy) ownerOf(key string) *owner {
	if c.bySlot == nil {
		return c.owners[0]
	}
	return c.bySlot[slots.Of([]byte(key))]
}

// ignores reports whether a shard file has neither a lost slot nor the marker, which can disqualify its set.
func (c *keyCopy) ignores(in *Input) bool {
	if c.lost == nil || in.shard == nil || in.shard.hasSlot(markerSlot) {
		return false
	}
	return !slices.ContainsFunc(c.lost, func(lost [2]int) bool {
		return slices.ContainsFunc(in.shard.Slots, func(r [2]int) bool { return r[0] <= lost[1] && lost[0] <= r[1] })
	})
}

// batch is some keys of one database, whose owners are connected to it.
type batch struct {
	temporary *server
	source    *pipeline // to the temporary server
	database  int
	keys      []string
}

func (c *keyCopy) eachBatch(ctx context.Context, temporary *server, in *Input, step func(context.Context, batch) error) error {
	defer func() {
		for _, o := range c.owners {
			o.disconnect() // the connections end with ctx
		}
	}()
	for _, database := range temporary.databases() {
		if c.Database != AllDatabases && c.Database != database {
			continue
		}
		source, err := temporary.openPipeline(ctx, database)
		if err != nil {
			return err
		}
		err = temporary.scanKeys(ctx, database, cmp.Or(c.Pattern, "*"), func(found []string) error {
			keys, err := c.admit(ctx, in, database, found)
			if err != nil {
				return err
			}
			return step(ctx, batch{temporary, source, database, keys})
		})
		source.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// admit returns the keys that belong to the input, and connects to their owners.
func (c *keyCopy) admit(ctx context.Context, in *Input, database int, found []string) (keys []string, err error) {
	for _, key := range found {
		slot := int(slots.Of([]byte(key)))
		if key == fillMarker && c.Pattern == "" {
			return nil, errUnfinishedBackup
		}
		// After a migration, a node deletes the keys of its former slots in the background.
		isStale := in.shard != nil && !in.shard.hasSlot(slot)
		if isStale || key == fillMarker || (c.lost != nil && !inRanges(c.lost, slot)) {
			continue
		}
		if c.slotInputs[slot] != nil && c.slotInputs[slot] != in {
			return nil, fmt.Errorf("%s and %s both have keys of slot %d, so they are not shards of one backup; to merge them, restore each with --keys '*'", c.slotInputs[slot].Path, in.Path, slot)
		}
		c.slotInputs[slot] = in
		err = c.ownerOf(key).use(ctx, database)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// measure counts keys, the memory that they will add and the time that the large ones take. It writes nothing.
func (c *keyCopy) measure(ctx context.Context, b batch) error {
	for _, key := range b.keys {
		b.source.send("MEMORY", "USAGE", key, "SAMPLES", "0")
		b.source.send("PTTL", key)
		c.ownerOf(key).conn.send("MEMORY", "USAGE", key)
	}
	var large []string
	for _, key := range b.keys {
		o := c.ownerOf(key)
		size, sizeErr := b.source.number()
		ttl, ttlErr := b.source.number()
		present, err := o.conn.number()
		err = errors.Join(sizeErr, ttlErr, err)
		if err != nil {
			return fmt.Errorf("cannot look up the key %.100q on %s: %w", key, o.address, err)
		}
		if size < 0 {
			continue // it has just expired
		}
		c.matching++
		// MEMORY USAGE leaves out the hash tables' buckets, and a key's entry among the expiry times.
		const tableBytes = 24
		growth := size + tableBytes
		if present >= 0 {
			c.existing++
			growth = size - present
		}
		if present >= 0 && !c.Replace {
			continue
		}
		o.growth += growth
		if ttl < 0 {
			o.persistentGrowth += growth
		}
		// Freeing a large value blocks the server too.
		if max(size, present) >= largeKeyBytes {
			large = append(large, key)
		}
	}
	c.group.Progress(fmt.Sprintf("checked %d keys", c.matching))
	return c.measureStalls(ctx, b, large)
}

// copyBatch writes keys. Redis 6.2 reports only relative expiry times.
func (c *keyCopy) copyBatch(ctx context.Context, b batch) error {
	expiryCommand, origin := "PEXPIRETIME", int64(0)
	if strings.HasPrefix(b.temporary.info["redis_version"], "6.") {
		expiryCommand, origin = "PTTL", time.Now().UnixMilli()
	}
	for _, key := range b.keys {
		b.source.send(expiryCommand, key)
		b.source.send("DUMP", key)
	}
	for _, key := range b.keys {
		err := c.forward(ctx, b, key, origin)
		if err != nil {
			return err
		}
	}
	for _, o := range c.owners {
		err := c.collect(o)
		if err != nil {
			return err
		}
	}
	c.group.Progress(fmt.Sprintf("copied %d keys", c.matching))
	return nil
}

// forward passes the replies for one key on to its owner.
func (c *keyCopy) forward(ctx context.Context, b batch, name string, origin int64) error {
	o, key := c.ownerOf(name), writtenKey{Name: name}
	expiry, expiryErr := b.source.number()
	size, err := b.source.number()
	err = errors.Join(expiryErr, err)
	if err != nil || size < 0 {
		return err
	}
	if expiry >= 0 {
		key.ExpiresAt = origin + expiry
	}
	options := []string{"ABSTTL"}
	if c.Replace {
		options = append(options, "REPLACE")
	}
	send := func() error {
		o.pending = append(o.pending, key)
		o.unreplicated += size + int64(len(name))
		return o.sendValue(o.conn, name, key.ExpiresAt, b.source, size, options)
	}
	confirm := func() error {
		return inOrder(func() error { return c.collect(o) }, func() error { return o.awaitReplication(ctx) })
	}
	stall, isLarge := c.stalls[keyID{b.database, name}]
	if isLarge {
		return c.group.withoutFailover(ctx, o, stall, func() error { return inOrder(send, confirm) })
	}
	err = send()
	if err != nil || o.unreplicated < replicationWindow {
		return err
	}
	return confirm()
}

// sendValue buffers a RESTORE of the pending reply of DUMP, if the owner would accept its size.
func (o *owner) sendValue(target *pipeline, key string, expiresAt int64, source *pipeline, size int64, options []string) error {
	if size > o.maxValueBytes {
		return fmt.Errorf("the key %.100q has %s; raise proto-max-bulk-len and client-query-buffer-limit on %s and its replicas", key, Megabytes(size), o.address)
	}
	err := target.sendWith([]string{"RESTORE", key, strconv.FormatInt(expiresAt, 10)}, source, size, options)
	if err != nil {
		return fmt.Errorf("cannot send the key %.100q to %s: %w", key, target.RemoteAddr(), err)
	}
	return nil
}

// collect reads an owner's outstanding replies.
func (c *keyCopy) collect(o *owner) error {
	written := writtenBatch{Database: o.database}
	for _, key := range o.pending {
		_, err := o.conn.reply()
		switch {
		case respio.Code(err) == "BUSYKEY":
			c.existing++
		case respio.Code(err) == "OOM":
			return fmt.Errorf("cannot write the key %.100q, because %s has reached maxmemory; raise that limit", key.Name, o.address)
		case err != nil:
			return fmt.Errorf("cannot write the key %.100q to %s: %w", key.Name, o.address, err)
		default:
			written.Keys = append(written.Keys, key)
		}
		c.matching++
	}
	o.pending = o.pending[:0]
	if len(written.Keys) == 0 {
		return nil
	}
	return c.written.add(written)
}
