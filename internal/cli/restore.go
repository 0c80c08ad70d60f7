package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/transfer"
)

type restoreCommand struct {
	transferCommand
	input     transfer.Input // the options for each file
	selection transfer.Selection
}

func (w *world) restore() *cobra.Command {
	var o restoreCommand
	c := &cobra.Command{
		Use:   "restore MASTER|CLUSTER [FILE...|DIRECTORY|-]",
		Short: "Restore data from a backup or from an earlier moment",
		Long: "Checks that the file loads, backs up the present data, and replaces it on every\n" +
			"server. Run it on the host of one of the servers, which becomes the master.\n" +
			"It continues if the ssh connection drops. After another interruption, repeat it.\n\n" +
			"It accepts an RDB or append-only file, also with gzip, and an appendonlydir.\n" +
			"With --at, it reads this host's journal instead.\n\n" +
			"With --keys, it copies only the matching keys, and the group keeps serving.\n" +
			"A Redis Cluster takes a set or several files, and must be empty without --keys.\n" +
			"After apply has recreated a lost shard, it fills only that shard's slots.",
		Example: "  gosentinel restore mymaster backup.rdb --dry-run\n  gosentinel restore mymaster backup.rdb\n" +
			"  gosentinel restore mymaster --at 10m --keys 'cart:*'",
	}
	f := c.Flags()
	checkMoment := o.registerMoment(c)
	f.StringVar(&o.selection.Pattern, "keys", "", "copy only the keys that match this `pattern`, as in SCAN")
	f.IntVar(&o.selection.Database, "db", 0, "with --keys, copy only from database `N` (default: all)")
	f.BoolVar(&o.selection.Replace, "replace", false, "with --keys, also overwrite existing keys")
	o.registerConfirmation(c)
	f.BoolVar(&o.input.Partial, "partial", false, "accept an append-only file up to its first damage, one file of an appendonlydir, or a set that lacks shards")
	f.BoolVar(&o.input.LowMemory, "low-memory", false, "check a snapshot without loading a second copy (automatic if that does not fit)")
	c.Args = cobra.MatchAll(checkMoment, o.checkInputs, o.checkSelection)
	return o.command(w, c, o.run)
}

func (o *restoreCommand) checkInputs(c *cobra.Command, args []string) error {
	if o.moment != nil {
		if len(args) > 1 || o.input.Partial || o.input.LowMemory {
			return errors.New("--at takes no file, --partial or --low-memory; put quotes around a time with a space, and around a pattern")
		}
		return arguments(0, "MASTER")(c, args)
	}
	switch {
	case len(args) < 2:
		return arguments(0, "MASTER", "FILE")(c, args)
	case !slices.Contains(args[1:], "-"):
		return nil
	case len(args) > 2:
		return errors.New("standard input cannot be combined with files")
	case !o.yes && !o.dryRun:
		return errors.New("cannot prompt for confirmation while reading standard input: pass --yes")
	}
	return nil
}

func (o *restoreCommand) checkSelection(c *cobra.Command, _ []string) error {
	given := c.Flags().Changed
	switch {
	// An unset shell variable must not turn the command into a full restore.
	case given("keys") && o.selection.Pattern == "":
		return errEmptyPattern
	case !given("keys") && (given("db") || o.selection.Replace):
		return errors.New("--db and --replace need --keys; --keys '*' selects all")
	case o.selection.Database < 0:
		return errors.New("--db must not be negative")
	case !given("db"):
		o.selection.Database = transfer.AllDatabases
	}
	return nil
}

func (o *restoreCommand) run(ctx context.Context, g *transfer.Group, paths []string) (any, []string, error) {
	var inputs []*transfer.Input
	for _, path := range paths {
		in := o.input
		in.Path, in.Stdin = path, o.cmd.InOrStdin()
		inputs = append(inputs, &in)
	}
	if o.moment != nil {
		inputs = append(inputs, &o.input)
	}
	copiesKeys := g.IsCluster() || o.selection.Pattern != ""
	switch {
	case copiesKeys && o.input.LowMemory:
		return nil, nil, &failure{statusUsage, errors.New("--low-memory cannot be used with --keys or a cluster, because the keys are copied from a temporary server")}
	case !copiesKeys && len(paths) > 1:
		return nil, nil, &failure{statusUsage, fmt.Errorf("unexpected argument %q: a single master takes one file", paths[1])}
	}
	r, err := g.Restore(ctx, inputs, o.selection)
	g.IsIncomplete = g.IsIncomplete || r.EvictedKeys > 0
	return r, restoreReport(r), err
}

func restoreReport(r transfer.Restore) []string {
	text := []string{fmt.Sprintf("Restored %s to %s.", plural.Count(int(r.Keys), "key"), r.Master)}
	add := func(count int64, format, noun string) {
		if count > 0 {
			text = append(text, fmt.Sprintf(format, plural.Count(int(count), noun)))
		}
	}
	// Neither line advises a repeat, which would also bring back the jobs that workers have taken since.
	add(r.EvictedKeys, "Warning: %s no longer existed at the end, and the servers have evicted at least as many at maxmemory. Raise that limit.", "other restored key")
	add(r.RemovedKeys, "%s no longer existed at the end. No eviction explains that; clients may have consumed or deleted them.", "other restored key")
	add(r.KeptKeys, "Kept %s of the same name.", "existing key")
	add(r.ExpiredKeys, "The whole input also had %s, which no restore brings back.", "expired key")
	text = append(text, momentText(r.Provenance)...)
	if r.Libraries > 0 {
		text = append(text, fmt.Sprintf("Loaded %d function %s on each restored shard.", r.Libraries, plural.Form(r.Libraries, "library", "libraries")))
	}
	if r.AppendOnly != "" {
		text = append(text, "The replaced append-only files are in "+r.AppendOnly)
	}
	if r.EarlierBackup != "" {
		text = append(text, "The data from before the interrupted restore is in "+r.EarlierBackup)
	}
	if r.Undo != "" {
		text = append(text, "To undo it: "+r.Undo)
	}
	return text
}
