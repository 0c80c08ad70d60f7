package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// This file has the sequence of every restore: open the input, load it into a temporary server, check,
// write, verify and report. A spool hides the kind of input, and a target the kind of destination.
//
// Rule: M-41, M-87.

// Restore describes a restore. The counts are measured afterwards, except in a dry run.
type Restore struct {
	Master string `json:"master"`
	// Keys came from the input and exist now. ReplacedKeys were overwritten or discarded.
	Keys         int64 `json:"keys"`
	ReplacedKeys int64 `json:"replaced_keys"`
	// These keys of the input are not in Keys. KeptKeys already existed. ExpiredKeys also counts those
	// that a pattern would not have selected. EvictedKeys and RemovedKeys were written, and are gone.
	// A key counts as evicted only as far as its server's eviction counter has risen.
	KeptKeys    int64 `json:"kept_keys"`
	ExpiredKeys int64 `json:"expired_keys"`
	EvictedKeys int64 `json:"evicted_keys"`
	RemovedKeys int64 `json:"removed_keys"`
	Libraries   int   `json:"function_libraries,omitempty"`

	Backup string `json:"backup,omitempty"` // of the replaced data
	Undo   string `json:"undo,omitempty"`   // a command
	// EarlierBackup has the data from before an interrupted restore, if Backup does not.
	EarlierBackup string `json:"earlier_backup,omitempty"`
	// AppendOnly has the replaced append-only files of this host.
	AppendOnly string    `json:"append_only,omitempty"`
	MadeAt     time.Time `json:"made_at,omitzero"`
	Provenance
}

// target is where a restore writes. Its methods are called in this order.
type target interface {
	// prepare checks the destination, and returns the server on whose host the inputs are loaded.
	prepare(context.Context) (*localServer, error)
	// check is called for each input, and changes nothing.
	check(context.Context, *spool) error
	// plan runs the checks that need all inputs, and describes the change.
	plan(context.Context) (string, error)
	// write is called for each input.
	write(context.Context, *spool) error
	// verify waits for the replicas, and counts what has arrived.
	verify(context.Context) error
	close()
}

// restoration is the state that all targets share.
type restoration struct {
	*Group
	local  *localServer
	result Restore
	// hasBegun is set before the first change of the data.
	hasBegun bool
}

// Restore replaces a group's data with its only input. With a pattern, or for a cluster, it copies keys instead.
func (g *Group) Restore(ctx context.Context, inputs []*Input, selection Selection) (Restore, error) {
	r := &restoration{Group: g, result: Restore{Master: g.Name}}
	err := r.run(ctx, inputs, selection)
	switch {
	case err == nil:
		return r.result, nil
	case !r.hasBegun:
		return r.result, unchanged(err)
	case r.result.Undo != "":
		return r.result, fmt.Errorf("%w. The restore is incomplete, and the group may not serve: repeat the command%s on this host to continue, or undo it with %s",
			err, g.Moment.repetition(), r.result.Undo)
	case selection.Pattern != "":
		return r.result, fmt.Errorf("%w. The restore is incomplete; repeat the command%s to continue. "+
			"That also brings back restored keys that clients have consumed meanwhile, so leave job queues that have arrived out of --keys", err, g.Moment.repetition())
	}
	return r.result, fmt.Errorf("%w. The restore is incomplete; repeat the command%s to continue", err, g.Moment.repetition())
}

func unchanged(err error) error { return fmt.Errorf("%w. The data is unchanged", err) }

func (r *restoration) run(ctx context.Context, inputs []*Input, selection Selection) (err error) {
	var t target = &replacement{restoration: r}
	keys := &keyRestore{restoration: r, keyCopy: keyCopy{Selection: selection, group: r.Group}}
	if r.IsCluster() || selection.Pattern != "" {
		t = keys
		inputs, err = r.expandSets(inputs, selection.Pattern == "")
	}
	defer t.close()
	if err != nil {
		return err
	}
	r.local, err = t.prepare(ctx)
	if err != nil {
		return err
	}
	inputs = slices.DeleteFunc(inputs, keys.ignores)
	if len(inputs) == 0 {
		return errors.New("no file has the lost slots; choose an earlier set")
	}
	r.local = r.preferJournalOf(ctx, r.Moment, r.local)
	confirm := func(ctx context.Context, _ *spool) error {
		plan, err := t.plan(ctx)
		if err != nil {
			return err
		}
		return r.Confirm(plan)
	}
	// Every check precedes the first write, but only one input is in memory at a time. The last one
	// to be checked is written first, which saves a load.
	last := len(inputs) - 1
	return inOrder(
		func() error { return r.each(ctx, inputs[:last], t.check) },
		func() error { return r.each(ctx, inputs[last:], t.check, confirm, t.write) },
		func() error { return r.each(ctx, inputs[:last], t.write) },
		func() error { return t.verify(ctx) },
	)
}

// each opens the inputs in turn, and runs the steps on each.
func (r *restoration) each(ctx context.Context, inputs []*Input, steps ...func(context.Context, *spool) error) error {
	for _, in := range inputs {
		s, err := r.stage(ctx, r.local, in)
		if err != nil {
			return in.explain(err)
		}
		r.result.MadeAt, r.result.Provenance = s.madeAt, s.provenance
		for k := 0; k < len(steps) && err == nil; k++ {
			err = steps[k](ctx, s)
		}
		s.close()
		if err != nil {
			return err
		}
	}
	return nil
}
