package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/syntax"
)

// This file keeps what a restore replaces.
//
// Rule: M-42.

const (
	attemptFile    = "gosentinel-restore.json"
	attemptVersion = 1
)

// attempt is a restore that has not finished. It is stored in the local server's directory.
type attempt struct {
	Version int `json:"version"`
	// Backup and AppendOnly are as in Restore.
	Backup     string `json:"backup"`
	AppendOnly string `json:"append_only,omitempty"`
	// Source is the address on which the command has served the new data. Releases up to 0.6.0 omit it.
	Source string `json:"source,omitempty"`
}

func (l *localServer) attemptPath() string { return filepath.Join(l.config["dir"], attemptFile) }

func (l *localServer) readAttempt() (a attempt, found bool) {
	const maxBytes = 16 << 10                            // two paths
	text, _ := readlimit.File(l.attemptPath(), maxBytes) // there is usually none
	err := json.Unmarshal(text, &a)
	return a, err == nil && a.Version == attemptVersion && sizeOf(a.Backup) > 0
}

// saveUndo runs while writes are paused.
func (g *Group) saveUndo(ctx context.Context, local *localServer, spool *spool, source string, r *Restore) error {
	this := attempt{Version: attemptVersion}
	this.Backup = filepath.Join(local.config["dir"], "before-restore-"+datedName(g.Name, time.Now()))
	err := publish(this.Backup, func(out io.Writer) error { return g.backUpReplaced(ctx, local, out) })
	if err != nil {
		return fmt.Errorf("cannot back up the present data: %w", err)
	}
	discard := func(cause error) error {
		return errors.Join(cause, os.Remove(this.Backup), os.RemoveAll(this.AppendOnly))
	}
	this.AppendOnly, err = local.keepAppendOnly(ctx, strings.TrimSuffix(this.Backup, ".rdb"))
	if err != nil {
		return discard(fmt.Errorf("cannot keep the append-only files: %w", err))
	}
	err = errors.Join(local.hand(this.Backup), spool.checkRoom())
	if err != nil {
		return discard(err)
	}
	undo := this
	earlier, found := local.readAttempt()
	switch {
	case !found:
	case g.master().isMaster(), earlier.Source != reply.Join(g.master().info["master_host"], g.master().info["master_port"]):
		// The group may have accepted writes since, and only the new backup has those.
		r.EarlierBackup = earlier.Backup
		g.Notice("An earlier restore was interrupted. The data from before it is in " + earlier.Backup)
	default: // the master has been following that attempt ever since
		undo = earlier
		g.Notice("This continues an interrupted restore. The data that it has left is in " + this.Backup)
	}
	undo.Source = source
	text, _ := json.Marshal(undo) // it has only strings and a number
	_, err = local.writeFile(attemptFile, text)
	if err != nil {
		return discard(err)
	}
	r.Backup, r.AppendOnly = undo.Backup, undo.AppendOnly
	r.Undo = "gosentinel restore " + syntax.ShellWord(g.Name) + " " + syntax.ShellWord(undo.Backup) + g.CommandOptions
	return nil
}

// backUpReplaced also works after an interrupted restore, when the master is a replica without a link.
func (g *Group) backUpReplaced(ctx context.Context, local *localServer, out io.Writer) error {
	_, err := g.verified(out, func(out *snapshotWriter, b *Backup) error {
		err := g.checkMaster(ctx)
		if err != nil {
			b.Server = local.address
			return local.copySnapshot(ctx, out)
		}
		return g.backUpCurrent(ctx, out, b)
	})
	return err
}

// keepAppendOnly preserves the files that still have the keys that were deleted since the last rewrite.
// It returns their path, or "" if the server has none.
func (l *localServer) keepAppendOnly(ctx context.Context, prefix string) (string, error) {
	if l.config["appendonly"] != "yes" {
		return "", nil
	}
	single := pathOf(l.config, "appendfilename")
	manifest := l.manifestPath()
	switch {
	case l.config["appenddirname"] == "" && sizeOf(single) > 0: // Redis 6.2
		return prefix + ".aof", l.keepFile(single, prefix+".aof")
	case sizeOf(manifest) == 0:
		return "", nil
	}
	dir := prefix + ".appendonlydir"
	err := l.keepDirectory(manifest, dir)
	if errors.Is(err, fs.ErrNotExist) { // a rewrite has just replaced a part
		err = errors.Join(os.RemoveAll(dir), l.awaitNoChild(ctx), l.keepDirectory(manifest, dir))
	}
	return dir, err
}

func (l *localServer) keepDirectory(manifest, dir string) error {
	kept := filepath.Join(dir, filepath.Base(manifest))
	err := errors.Join(os.Mkdir(dir, 0o700), l.keepFile(manifest, kept))
	if err != nil {
		return err
	}
	parts, err := partsOf(kept)
	for _, part := range parts {
		err = errors.Join(err, l.keepFile(filepath.Join(filepath.Dir(manifest), filepath.Base(part)), part))
	}
	if err != nil {
		return err
	}
	return errors.Join(l.hand(dir), syncPath(dir))
}

// keepFile prefers a hard link, which takes no time or space. A server never overwrites these files.
func (l *localServer) keepFile(source, target string) error {
	err := os.Link(source, target)
	if err == nil {
		return syncPath(target)
	}
	file, err := os.OpenFile(source, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	return l.copyTo(target, file)
}

func syncPath(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}
