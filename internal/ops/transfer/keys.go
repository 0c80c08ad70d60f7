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

	"gosentinel/cluster"
	"gosentinel/internal/proxy/slots"
)

// This file copies keys from a temporary server to their owners. It uses DUMP and RESTORE instead of MIGRATE,
// which would shift expiry times, and would need the owners' passwords and certificates in that server.
//
// Rule: M-87.

// scanBatch is how many keys share a round trip. An owner serves its clients between the batches.
const scanBatch = "256"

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
	// slotInputs has the input that has keys in each slot.
	slotInputs [cluster.Slots]*Input
	progress   func(string)
	keyCounts
}

func (c *keyCopy) ownerOf(key string) *owner {
	if c.bySlot == nil {
		return c.owners[0]
	}
	return c.bySlot[slots.Of([]byte(key))]
}

// batchStep handles keys whose owners are connected to their database.
type batchStep func(ctx context.Context, source *pipeline, keys []string) error

func (c *keyCopy) eachBatch(ctx context.Context, temporary *server, in *Input, step batchStep) error {
	_, databases := temporary.keys()
	for database := range int(databases) {
		isSelected := c.Database == AllDatabases || c.Database == database
		if !isSelected || temporary.info["db"+strconv.Itoa(database)] == "" {
			continue
		}
		err := c.scanDatabase(ctx, temporary, in, database, step)
		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
	}
	return nil
}

func (c *keyCopy) scanDatabase(ctx context.Context, temporary *server, in *Input, database int, step batchStep) error {
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	source, err := temporary.openPipeline(ctx, database)
	if err != nil {
		return err
	}
	for _, o := range c.owners {
		o.conn = nil
	}
	for cursor := "0"; ; {
		answers := temporary.client.AskAll(ctx, temporary.address, [][]string{
			{"SELECT", strconv.Itoa(database)}, {"SCAN", cursor, "MATCH", cmp.Or(c.Pattern, "*"), "COUNT", scanBatch},
		})
		page, _ := answers[1].Value.([]any)
		if len(page) != 2 {
			return fmt.Errorf("cannot list the keys of the temporary server: %w", answers[1].Err)
		}
		cursor, _ = page[0].(string)
		found, _ := page[1].([]any)
		keys, err := c.admit(ctx, in, database, found)
		if err != nil {
			return err
		}
		err = step(ctx, source, keys)
		if err != nil || cursor == "0" {
			return err
		}
	}
}

// admit returns the keys that belong to the input, and connects to their owners.
func (c *keyCopy) admit(ctx context.Context, in *Input, database int, found []any) (keys []string, err error) {
	for _, item := range found {
		key, _ := item.(string)
		slot := int(slots.Of([]byte(key)))
		// After a migration, a node deletes the keys of its former slots in the background.
		isStale := in.shard != nil && !slices.ContainsFunc(in.shard.Slots, func(r [2]int) bool { return r[0] <= slot && slot <= r[1] })
		if key == fillMarker && c.Pattern == "" {
			return nil, errors.New("the backup was taken during an unfinished restore, and lacks keys; to restore it anyway, add --keys '*'")
		}
		if isStale || key == fillMarker {
			continue
		}
		if c.slotInputs[slot] != nil && c.slotInputs[slot] != in {
			return nil, fmt.Errorf("%s and %s both have keys of slot %d, so they are not shards of one backup; to merge them, restore each with --keys '*'", c.slotInputs[slot].Path, in.Path, slot)
		}
		c.slotInputs[slot] = in
		o := c.ownerOf(key)
		if o.conn == nil {
			o.conn, err = o.openPipeline(ctx, database)
		}
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// measure counts keys and the memory that they will add. It writes nothing.
func (c *keyCopy) measure(_ context.Context, source *pipeline, keys []string) error {
	for _, key := range keys {
		source.send("MEMORY", "USAGE", key, "SAMPLES", "0")
		c.ownerOf(key).conn.send("MEMORY", "USAGE", key)
	}
	for _, key := range keys {
		o := c.ownerOf(key)
		size, sourceErr := source.number()
		present, err := o.conn.number()
		err = errors.Join(sourceErr, err)
		if err != nil {
			return fmt.Errorf("cannot look up the key %.100q on %s: %w", key, o.address, err)
		}
		if size < 0 {
			continue // it has just expired
		}
		c.matching++
		// MEMORY USAGE leaves out the hash tables' buckets, and a key's entry among the expiry times.
		const tableBytes = 24
		if present < 0 {
			o.growth += size + tableBytes
			continue
		}
		c.existing++
		if c.Replace {
			o.growth += size - present
		}
	}
	c.progress(fmt.Sprintf("checked %d keys", c.matching))
	return nil
}

// writer returns the step that copies keys. Redis 6.2 reports only relative expiry times.
func (c *keyCopy) writer(temporary *server) batchStep {
	isRelative := strings.HasPrefix(temporary.info["redis_version"], "6.")
	return func(ctx context.Context, source *pipeline, keys []string) error {
		expiryCommand, origin := "PEXPIRETIME", int64(0)
		if isRelative {
			expiryCommand, origin = "PTTL", time.Now().UnixMilli()
		}
		for _, key := range keys {
			source.send(expiryCommand, key)
			source.send("DUMP", key)
		}
		for _, key := range keys {
			err := c.forward(ctx, source, key, origin)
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
		c.progress(fmt.Sprintf("copied %d keys", c.matching))
		return nil
	}
}

// forward passes the replies for one key on to its owner.
func (c *keyCopy) forward(ctx context.Context, source *pipeline, key string, origin int64) error {
	o := c.ownerOf(key)
	expiry, expiryErr := source.number()
	size, err := source.number()
	err = errors.Join(expiryErr, err)
	if err != nil || size < 0 {
		return err
	}
	if size > o.maxValueBytes {
		return fmt.Errorf("the key %.100q has %s; raise proto-max-bulk-len and client-query-buffer-limit on %s and its replicas", key, Megabytes(size), o.address)
	}
	expiresAt := "0"
	if expiry >= 0 {
		expiresAt = strconv.FormatInt(origin+expiry, 10)
	}
	options := []string{"ABSTTL"}
	if c.Replace {
		options = append(options, "REPLACE")
	}
	err = o.conn.sendWith([]string{"RESTORE", key, expiresAt}, source, size, options)
	if err != nil {
		return fmt.Errorf("cannot send the key %.100q to %s: %w", key, o.address, err)
	}
	o.pending = append(o.pending, key)
	o.unreplicated += size + int64(len(key))
	if o.unreplicated < replicationWindow {
		return nil
	}
	err = c.collect(o)
	if err != nil {
		return err
	}
	return o.awaitReplication(ctx)
}

func (c *keyCopy) collect(o *owner) error {
	for _, key := range o.pending {
		_, err := o.conn.reply()
		var refusal errorReply
		exists := errors.As(err, &refusal) && refusal.code() == "BUSYKEY"
		if exists {
			c.existing++
		} else if err != nil {
			return fmt.Errorf("cannot write the key %.100q to %s: %w", key, o.address, err)
		}
		c.matching++
	}
	o.pending = o.pending[:0]
	return nil
}
