package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/internal/bootstrap"
	"gosentinel/internal/plural"
	"gosentinel/internal/transfer"
)

func (w *world) backup() *cobra.Command {
	var o transferCommand
	c := &cobra.Command{
		Use:   "backup MASTER FILE|DIRECTORY|-",
		Short: "Save a snapshot of a group's data",
		Long: "Saves an RDB file with every write acknowledged so far, from a replica if one is\n" +
			"in sync. The file appears only when it is complete and verified. In a directory,\n" +
			"it gets a dated name. With -, it goes to standard output.",
		Example: "  gosentinel backup mymaster backup.rdb\n  gosentinel backup mymaster /var/backups --keep 7",
	}
	keep := c.Flags().Int("keep", 0, "after a success, delete all but the newest `N` of this group's backups in the directory")
	c.Args = cobra.MatchAll(arguments(0, "MASTER", "FILE"), func(c *cobra.Command, args []string) error {
		switch {
		case c.Flags().Changed("keep") && (*keep < 1 || args[1] == "-"):
			return errors.New("--keep needs a number from 1 and a directory")
		case args[1] == "-" && terminalWidth(c.OutOrStdout()) > 0:
			return errors.New("standard output is a terminal; redirect it, or give a file")
		}
		return nil
	})
	return o.command(w, c, func(ctx context.Context, g *transfer.Group, path string) (any, []string, error) {
		var b transfer.Backup
		var err error
		if path == "-" {
			b, err = g.BackUp(ctx, c.OutOrStdout())
			c.SetOut(c.ErrOrStderr()) // the report must not follow the snapshot
		} else {
			b, err = g.BackUpTo(ctx, path, *keep)
		}
		text := []string{fmt.Sprintf("Saved %s from %s to %s", transfer.Megabytes(b.Bytes), b.Server, cmp.Or(b.File, "standard output"))}
		if !b.Verified {
			text = append(text, "Warning: the file has no checksum, because that server has rdbchecksum no.")
		}
		for _, pruned := range b.Pruned {
			text = append(text, "Deleted "+pruned)
		}
		return b, text, err
	})
}

func (w *world) restore() *cobra.Command {
	var o transferCommand
	c := &cobra.Command{
		Use:   "restore MASTER FILE|-",
		Short: "Replace a group's data with a snapshot",
		Long: "Checks that the file loads, backs up the present data, and replaces it on every\n" +
			"server. Run it on the host of one of the servers, which becomes the master.\n" +
			"If it is interrupted, repeat it.",
		Example: "  gosentinel restore mymaster backup.rdb --dry-run\n  gosentinel restore mymaster backup.rdb",
	}
	o.registerConfirmation(c)
	c.Args = cobra.MatchAll(arguments(0, "MASTER", "FILE"), func(_ *cobra.Command, args []string) error {
		if args[1] == "-" && !o.yes && !o.dryRun {
			return errors.New("cannot prompt for confirmation while reading standard input: pass --yes")
		}
		return nil
	})
	return o.command(w, c, func(ctx context.Context, g *transfer.Group, path string) (any, []string, error) {
		input := c.InOrStdin()
		if path != "-" {
			file, err := os.Open(path)
			if err != nil {
				return nil, nil, err
			}
			defer file.Close()
			input = file
		}
		r, err := g.Restore(ctx, input)
		return r, []string{fmt.Sprintf("Restored %s to %s.", plural.Count(int(r.Keys), "key"), r.Master), "To undo it: " + r.Undo}, err
	})
}

// scheduledBackups is where gosentinel-backup@.service writes.
const scheduledBackups = "/var/lib/gosentinel-backup"

// backupAges covers the groups that are installed on this host.
func backupAges() map[string]time.Duration {
	ages := map[string]time.Duration{}
	schedules, _ := filepath.Glob(filepath.Join(bootstrap.ConfigRoot, "*", "backup.env"))
	for _, path := range schedules {
		group := filepath.Base(filepath.Dir(path))
		ages[group] = backupAge(path, group)
	}
	return ages
}

// backupAge counts from the creation of the schedule until the first backup. It is 0 if there
// is no schedule, or if the user may not list the backups.
func backupAge(schedulePath, group string) time.Duration {
	schedule, err := os.Stat(schedulePath)
	if err != nil {
		return 0
	}
	times, err := transfer.Dated(filepath.Join(scheduledBackups, group), group)
	switch {
	case len(times) > 0:
		return time.Since(times[len(times)-1])
	case errors.Is(err, os.ErrPermission):
		return 0
	}
	return time.Since(schedule.ModTime())
}
