package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/ops/transfer"
	"gosentinel/internal/serverd"
	"gosentinel/internal/sys/readlimit"
)

func (w *world) backup() *cobra.Command {
	var o transferCommand
	c := &cobra.Command{
		Use:   "backup MASTER|CLUSTER FILE|DIRECTORY|-",
		Short: "Save a snapshot of a group's data",
		Long: "Saves an RDB file with every write acknowledged so far, from a replica if one is\n" +
			"in sync. The file appears only when it is complete and verified. In a directory,\n" +
			"it gets a dated name. With -, it goes to standard output.\n\n" +
			"Without a master or Sentinels, it saves this host's copy and says what that may\n" +
			"lack. With --at, it saves an earlier moment from this host's journal.\n\n" +
			"For a Redis Cluster, it pauses writes briefly, and saves a dated set with all\n" +
			"shards at one moment in the directory.",
		Example: "  gosentinel backup mymaster backup.rdb\n  gosentinel backup mymaster /var/backups --keep 7\n  gosentinel backup mymaster before.rdb --at 10m",
	}
	keep := c.Flags().Int("keep", 0, "delete all but the newest `N` of this group's backups in the directory, and the last before a sharp fall")
	server := c.Flags().String("server", "", "save the copy of the server at this `host:port`, whatever its role")
	maxPause := c.Flags().Duration("max-pause", transfer.DefaultMaxPause, "pause the writes of a cluster for at most this `duration`")
	checkMoment := o.registerMoment(c)
	o.directServer = func(group string) string {
		if *server == "" && o.noSentinel != nil {
			return installedServer(c, group)
		}
		return *server
	}
	c.Args = cobra.MatchAll(arguments(0, "MASTER", "FILE"), checkMoment, func(c *cobra.Command, args []string) error {
		_, _, invalid := net.SplitHostPort(*server)
		switch {
		case c.Flags().Changed("server") && invalid != nil:
			return errors.New("--server must be host:port")
		case c.Flags().Changed("keep") && (*keep < 1 || args[1] == "-"):
			return errors.New("--keep needs a number from 1 and a directory")
		case o.moment != nil && *keep > 0:
			return errors.New("--keep cannot be used with --at")
		case *maxPause < time.Millisecond || *maxPause > time.Minute:
			return errors.New("--max-pause must be from 1ms to 1m")
		case args[1] == "-" && isTerminal(c.OutOrStdout()):
			return errors.New("standard output is a terminal, which would corrupt the data; redirect it, give a file, or omit -t from ssh or kubectl")
		}
		return nil
	})
	return o.command(w, c, func(ctx context.Context, g *transfer.Group, args []string) (any, []string, error) {
		err := refuseRemovedHost(ctx, c, g.SentinelLogin, g.Sentinels, g.Name)
		if err != nil {
			return nil, nil, err
		}
		path := args[0]
		if g.IsCluster() {
			b, err := g.BackUpCluster(ctx, path, *keep, *maxPause)
			g.IsIncomplete = g.IsIncomplete || len(b.MissingSlots) > 0
			return b, clusterBackupReport(b), err
		}
		if c.Flags().Changed("max-pause") {
			o.notice("Warning: --max-pause has no effect, because the backup of a single master pauses nothing.")
		}
		var b transfer.Backup
		if path == "-" {
			b, err = g.BackUp(ctx, c.OutOrStdout())
			c.SetOut(c.ErrOrStderr()) // the report must not follow the snapshot
		} else {
			b, err = g.BackUpTo(ctx, path, *keep)
		}
		// With --server, the job is that server's copy, whatever it lacks.
		g.IsIncomplete = g.IsIncomplete || (b.MayLack != "" && *server == "")
		return b, backupReport(b), err
	})
}

func backupReport(b transfer.Backup) []string {
	text := []string{fmt.Sprintf("Saved %s (%s) from %s to %s", transfer.Megabytes(b.Bytes), plural.Count(int(b.Keys), "key"), b.Server, cmp.Or(b.File, "standard output"))}
	text = append(text, momentText(b.Provenance)...)
	if b.MayLack != "" {
		text = append(text, "Warning: "+b.MayLack+".")
	}
	if filepath.Ext(b.File) == ".gz" {
		text = append(text, "Warning: the file is not compressed. To compress it, give - and pipe the output to gzip.")
	}
	if !b.Verified {
		text = append(text, "Warning: the file has no checksum, because that server has rdbchecksum no.")
	}
	return append(text, pruningReport(b.Protected, b.Pruned)...)
}

func clusterBackupReport(b transfer.ClusterBackup) []string {
	text := []string{
		fmt.Sprintf("Saved %s (%s) from %s to %s", transfer.Megabytes(b.Bytes), plural.Count(int(b.Keys), "key"), plural.Count(len(b.Shards), "shard"), b.Directory),
		fmt.Sprintf("Writes were paused for %d ms.", b.PauseMS),
	}
	if b.MayLack != "" {
		text = append(text, "Warning: "+b.MayLack)
	}
	return append(text, pruningReport(b.Protected, b.Pruned)...)
}

func pruningReport(protected, pruned []string) (text []string) {
	for _, path := range protected {
		text = append(text, "Warning: keeping "+path+", because the next backup has at most half of its data, or of one shard's. Delete it if that fall was intended.")
	}
	for _, path := range pruned {
		text = append(text, "Deleted "+path)
	}
	return text
}

// installedServer returns the address of the group's server whose files are in the profile's directory, or "".
func installedServer(c *cobra.Command, group string) string {
	profile, _ := findProfile(c, bootstrap.ConfigRoot) // the command has already applied it
	dir := filepath.Dir(profile)
	options, _ := readlimit.File(filepath.Join(dir, "supervisor.conf"), maxProfileSize) // most profiles have none
	if profile == "" || !slices.Contains(hostplan.Directives(options), "master "+group) {
		return ""
	}
	settings, err := serverd.ReadSettings([]string{"", filepath.Join(dir, "server.conf")})
	if err != nil {
		return ""
	}
	return settings.Address()
}
