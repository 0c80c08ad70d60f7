package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"gosentinel/internal/base/plural"
	"gosentinel/replication"
)

// keyRestore is the target that copies keys into a group or a cluster, which keeps serving.
//
// Rule: M-87.
type keyRestore struct {
	*restoration
	keyCopy
	fill *clusterFill // nil with a pattern
	// checked is how many keys matched before the first write.
	checked int64
}

func (r *keyRestore) close() { r.written.close() }

func (r *keyRestore) prepare(ctx context.Context) (*localServer, error) {
	err := r.findOwners(ctx)
	if err != nil {
		return nil, err
	}
	local, err := r.reachLocal(ctx)
	if err != nil {
		return nil, err
	}
	for _, o := range r.owners {
		err = o.prepare(ctx, replication.VersionOf(local.info))
		if err != nil {
			return nil, err
		}
	}
	if r.Pattern == "" {
		r.fill = &clusterFill{keyCopy: &r.keyCopy, libraries: map[string]string{}}
		err = r.fill.prepare(ctx)
	}
	return local, err
}

func (r *keyRestore) findOwners(ctx context.Context) error {
	if r.IsCluster() {
		r.owners, r.bySlot = r.clusterOwners()
		return r.checkTopology(ctx)
	}
	master, err := r.groupOwner(ctx)
	r.owners = []*owner{master}
	return err
}

func (r *keyRestore) check(ctx context.Context, s *spool) error {
	// The input may have databases that the selection leaves out.
	const manyDatabases = 256
	r.local.config["databases"] = strconv.FormatInt(max(r.local.config.Number("databases"), manyDatabases), 10)
	return s.withLoaded(ctx, func(ctx context.Context, temporary *server) error {
		err := inOrder(
			func() error { return s.countKeys(ctx, temporary) },
			func() error { return r.eachBatch(ctx, temporary, s.input, r.measure) },
		)
		r.result.ExpiredKeys += s.expired
		if err != nil || r.fill == nil {
			return err
		}
		return r.fill.addInput(ctx, temporary, s.input, r.Notice)
	})
}

func (r *keyRestore) plan(ctx context.Context) (string, error) {
	source := "the input"
	if r.Moment != nil {
		source = "the data of " + r.Moment.String()
	}
	if r.Database != AllDatabases {
		source = fmt.Sprintf("database %d of %s", r.Database, source)
	}
	if r.matching == 0 && r.fill == nil {
		return "", fmt.Errorf("no unexpired key in %s matches %q", source, r.Pattern)
	}
	warnings, err := r.checkOwners(ctx)
	if err != nil {
		return "", err
	}
	r.result.Keys, r.result.KeptKeys = r.matching-r.existing, r.existing
	existing := "It keeps " + plural.Count(int(r.existing), "existing key") + " of the same name."
	if r.Replace {
		r.result.Keys, r.result.KeptKeys, r.result.ReplacedKeys = r.matching, 0, r.existing
		existing = "It overwrites " + plural.Count(int(r.existing), "existing key") + ", without a backup."
	}
	for _, warning := range warnings {
		r.Notice("Warning: " + warning + ".")
	}
	return fmt.Sprintf("This copies %s from %s to %s, which keeps serving. %s", plural.Count(int(r.result.Keys), "key"), source, r.Name, existing), nil
}

func (r *keyRestore) checkOwners(ctx context.Context) (warnings []string, err error) {
	for _, o := range r.owners {
		for _, check := range []func(context.Context, *owner) (string, error){checkMemory, r.checkStall} {
			warning, err := check(ctx, o)
			if err != nil {
				return nil, err
			}
			if warning != "" {
				warnings = append(warnings, warning)
			}
		}
	}
	if r.fill == nil {
		return warnings, nil
	}
	r.result.Libraries = len(r.fill.libraries)
	return warnings, r.fill.check(ctx)
}

func (r *keyRestore) write(ctx context.Context, s *spool) error {
	if !r.hasBegun {
		err := r.begin(ctx, s)
		if err != nil {
			return err
		}
	}
	return s.withLoaded(ctx, func(ctx context.Context, temporary *server) error {
		return r.eachBatch(ctx, temporary, s.input, r.copyBatch)
	})
}

func (r *keyRestore) begin(ctx context.Context, s *spool) (err error) {
	r.written, err = newLedger(s.data.Name())
	if err != nil {
		return err
	}
	if r.fill != nil {
		err = r.fill.check(ctx) // the operator may have taken a long time
	}
	if err != nil {
		return err
	}
	r.checked, r.keyCounts, r.hasBegun = r.matching, keyCounts{}, true
	if r.fill == nil {
		return nil
	}
	return r.fill.begin(ctx)
}

func (r *keyRestore) verify(ctx context.Context) error {
	r.result.KeptKeys, r.result.Keys = r.existing, 0
	// No client writes to the temporary server, so a key that the copy has not found there has expired.
	r.result.ExpiredKeys += max(0, r.checked-r.matching)
	err := r.written.each(func(b writtenBatch) error { return r.count(ctx, b) })
	if err != nil {
		return err
	}
	for _, o := range r.owners {
		err := o.awaitReplication(ctx)
		if err != nil {
			return err
		}
		evicted := o.info.Number("evicted_keys") - o.evictedBefore
		r.result.EvictedKeys += min(o.missing, max(evicted, 0))
		r.result.RemovedKeys += o.missing - min(o.missing, max(evicted, 0))
		if evicted > 0 {
			r.Notice(fmt.Sprintf("Warning: %s has evicted %s meanwhile.", o.address, plural.Count(int(evicted), "key")))
		}
	}
	// The servers that have confirmed the writes must still be the masters.
	if !r.IsCluster() {
		named, err := r.sentinelFields(ctx, "MASTER")
		if named.Address() != r.master().address || named.Down() || named.Has("failover_in_progress") {
			return cmp.Or(err, errors.New("a failover has begun meanwhile"))
		}
		return nil
	}
	err = r.checkTopology(ctx)
	if err != nil || r.fill == nil {
		return err
	}
	return r.fill.end(ctx)
}

// count looks up the keys that were written. Clients can consume them, and a full cache can evict them, immediately.
func (r *keyRestore) count(ctx context.Context, b writtenBatch) error {
	for _, key := range b.Keys {
		o := r.ownerOf(key.Name)
		err := o.use(ctx, b.Database)
		if err != nil {
			return err
		}
		o.conn.send("EXISTS", key.Name)
	}
	for _, key := range b.Keys {
		exists, err := r.ownerOf(key.Name).conn.number()
		switch {
		case err != nil:
			return fmt.Errorf("cannot look up the key %.100q: %w", key.Name, err)
		case exists > 0:
			r.result.Keys++
		case key.hasExpired():
			r.result.ExpiredKeys++
		default:
			r.ownerOf(key.Name).missing++
		}
	}
	r.Progress(fmt.Sprintf("verified %d keys", r.result.Keys))
	return nil
}
