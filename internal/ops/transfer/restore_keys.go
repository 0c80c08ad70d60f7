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

// KeyRestore describes a copy of keys. A dry run has the predicted counts.
type KeyRestore struct {
	Master string `json:"master"`
	// Keys were written, and ReplacedKeys of them existed at the check. KeptKeys existed and were not written.
	Keys         int64 `json:"keys"`
	ReplacedKeys int64 `json:"replaced_keys"`
	KeptKeys     int64 `json:"kept_keys"`
	Libraries    int   `json:"function_libraries,omitempty"`
	Provenance
}

// keyRestore makes two passes over the inputs, so that every check precedes the first write.
//
// Rule: M-87.
type keyRestore struct {
	*Group
	keyCopy
	local  *localServer
	fill   *clusterFill // nil with a pattern
	result KeyRestore
	// hasBegun is set before the first write.
	hasBegun bool
}

// RestoreKeys copies keys into a group or a cluster that keeps serving.
func (g *Group) RestoreKeys(ctx context.Context, inputs []*Input, selection Selection) (KeyRestore, error) {
	r := &keyRestore{Group: g, keyCopy: keyCopy{Selection: selection, progress: g.Progress}, result: KeyRestore{Master: g.Name}}
	err := r.run(ctx, inputs)
	switch {
	case err == nil:
		return r.result, nil
	case r.hasBegun:
		return r.result, fmt.Errorf("%w. The restore is incomplete; repeat the command%s to continue", err, g.Moment.repetition())
	}
	return r.result, unchanged(err)
}

func (r *keyRestore) run(ctx context.Context, inputs []*Input) error {
	inputs, err := r.expandSets(inputs, r.Pattern == "")
	if err != nil {
		return err
	}
	err = r.findOwners(ctx)
	if err != nil {
		return err
	}
	// Only one input is in memory at a time. The last one to be checked is written first, which saves a load.
	last := len(inputs) - 1
	return inOrder(
		func() error { return r.load(ctx, inputs[:last], r.check) },
		func() error { return r.load(ctx, inputs[last:], r.check, r.begin, r.write) },
		func() error { return r.load(ctx, inputs[:last], r.write) },
		func() error { return r.finish(ctx) },
	)
}

func (r *keyRestore) findOwners(ctx context.Context) (err error) {
	if r.IsCluster() {
		r.owners, r.bySlot = r.clusterOwners()
	} else {
		master, err := r.groupOwner(ctx)
		if err != nil {
			return err
		}
		r.owners = []*owner{master}
	}
	r.local, err = r.reachLocal(ctx)
	if err != nil {
		return err
	}
	r.local = r.preferJournalOf(ctx, r.Moment, r.local)
	// The input may have databases that the selection leaves out.
	const manyDatabases = 256
	r.local.config["databases"] = strconv.FormatInt(max(r.local.config.Number("databases"), manyDatabases), 10)
	for _, o := range r.owners {
		err = o.prepare(ctx, replication.VersionOf(r.local.info))
		if err != nil {
			return err
		}
	}
	if r.Pattern != "" {
		return nil
	}
	r.fill = &clusterFill{keyCopy: &r.keyCopy, libraries: map[string]string{}}
	_, err = r.fill.checkEmpty(ctx)
	return err
}

type inputStep func(ctx context.Context, temporary *server, in *Input) error

func (r *keyRestore) load(ctx context.Context, inputs []*Input, steps ...inputStep) error {
	for _, in := range inputs {
		s, err := r.stage(ctx, r.local, in)
		if err != nil {
			return in.explain(err)
		}
		r.result.Provenance = s.provenance
		err = r.withLoaded(ctx, r.local, s, func(ctx context.Context, temporary *server) error {
			for _, step := range steps {
				err := step(ctx, temporary, in)
				if err != nil {
					return err
				}
			}
			return nil
		})
		s.close()
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *keyRestore) check(ctx context.Context, temporary *server, in *Input) error {
	err := r.eachBatch(ctx, temporary, in, r.measure)
	if err != nil || r.fill == nil {
		return err
	}
	return r.fill.addInput(ctx, temporary, in, r.Notice)
}

func (r *keyRestore) write(ctx context.Context, temporary *server, in *Input) error {
	return r.eachBatch(ctx, temporary, in, r.writer(temporary))
}

// begin runs the checks that need all inputs, and prompts.
func (r *keyRestore) begin(ctx context.Context, _ *server, _ *Input) error {
	source := "the input"
	if r.Moment != nil {
		source = "the data of " + r.Moment.At.String()
	}
	if r.Database != AllDatabases {
		source = fmt.Sprintf("database %d of %s", r.Database, source)
	}
	if r.matching == 0 && r.fill == nil {
		return fmt.Errorf("no unexpired key in %s matches %q", source, r.Pattern)
	}
	err := r.checkOwners(ctx)
	if err != nil {
		return err
	}
	r.result.Keys, r.result.KeptKeys = r.matching-r.existing, r.existing
	existing := "It keeps " + plural.Count(int(r.existing), "existing key") + " of the same name."
	if r.Replace {
		r.result.Keys, r.result.KeptKeys, r.result.ReplacedKeys = r.matching, 0, r.existing
		existing = "It overwrites " + plural.Count(int(r.existing), "existing key") + ", without a backup."
	}
	err = r.Confirm(fmt.Sprintf("This copies %s from %s to %s, which keeps serving. %s", plural.Count(int(r.result.Keys), "key"), source, r.Name, existing))
	if err != nil {
		return err
	}
	r.keyCounts, r.hasBegun = keyCounts{}, true
	if r.fill == nil {
		return nil
	}
	return r.fill.begin(ctx)
}

func (r *keyRestore) checkOwners(ctx context.Context) error {
	for _, o := range r.owners {
		warning, err := o.checkMemory(r.fill == nil)
		if err != nil {
			return err
		}
		if warning != "" {
			r.Notice(warning)
		}
	}
	if r.fill == nil {
		return nil
	}
	r.result.Libraries = len(r.fill.libraries)
	return r.fill.check(ctx)
}

// finish verifies that the servers which have confirmed the writes are still the group's.
func (r *keyRestore) finish(ctx context.Context) error {
	r.result.Keys, r.result.KeptKeys = r.matching-r.existing, r.existing
	for _, o := range r.owners {
		err := o.awaitReplication(ctx)
		if err != nil {
			return err
		}
		evicted := o.info.Number("evicted_keys") - o.evictedBefore
		if evicted <= 0 {
			continue
		}
		text := fmt.Sprintf("%s has evicted %s meanwhile", o.address, plural.Count(int(evicted), "key"))
		if r.fill != nil {
			return errors.New(text + "; raise maxmemory")
		}
		r.Notice("Warning: " + text + ".")
	}
	if !r.IsCluster() {
		named, err := r.sentinelFields(ctx, "MASTER")
		if named.Address() != r.master().address || named.Down() || named.Has("failover_in_progress") {
			return cmp.Or(err, errors.New("a failover has begun meanwhile"))
		}
		return nil
	}
	err := r.checkTopology(ctx)
	if err != nil || r.fill == nil {
		return err
	}
	return r.fill.end(ctx)
}
