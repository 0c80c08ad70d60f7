package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/rules/health"
	"gosentinel/internal/wire/reply"
)

// Backup describes a snapshot that has been written.
type Backup struct {
	Master   string `json:"master"`
	Server   string `json:"server"`
	File     string `json:"file,omitempty"`
	Bytes    int64  `json:"bytes"`
	Verified bool   `json:"checksum_verified"` // false if the server has rdbchecksum no
	// Keys are those in the file, including expired ones that the server had not deleted yet.
	Keys int64 `json:"keys"`
	Pruning
	// MayLack is set if no master has confirmed that the file has every acknowledged write.
	MayLack string `json:"may_lack,omitempty"`
	Provenance
}

// BackUp writes a snapshot with every write that the master has acknowledged so far. Without a
// master, it saves a remaining copy.
//
// Rule: M-40.
func (g *Group) BackUp(ctx context.Context, out io.Writer) (Backup, error) {
	return g.verified(out, func(out *snapshotWriter, b *Backup) error {
		if g.Moment != nil {
			return g.backUpMoment(ctx, out, b)
		}
		err := g.checkMaster(ctx)
		if errors.Is(err, errNoMaster) {
			return g.backUpLastCopy(ctx, out, b, err)
		}
		if err != nil {
			return err
		}
		return g.backUpCurrent(ctx, out, b)
	})
}

// snapshotWriter checks what it passes on.
type snapshotWriter struct {
	io.Writer
	check checker
	// source is the INFO of the server at the time of the snapshot.
	source reply.Fields
}

// verified returns the bytes that were received even if it fails.
func (g *Group) verified(out io.Writer, write func(*snapshotWriter, *Backup) error) (Backup, error) {
	b := Backup{Master: g.Name}
	var w snapshotWriter
	w.Writer = io.MultiWriter(&w.check, out, &meter{show: g.Progress, what: "received"})
	err := write(&w, &b)
	b.Bytes = w.check.size
	if err != nil {
		return b, err
	}
	err = w.check.verify()
	if err != nil {
		return b, fmt.Errorf("the snapshot from %s %w", b.Server, err)
	}
	b.Verified, b.Keys = w.check.hasChecksum(), w.check.keys(w.source)
	return b, nil
}

// backUpCurrent takes the master's position from its latest INFO.
func (g *Group) backUpCurrent(ctx context.Context, out *snapshotWriter, b *Backup) (err error) {
	master := g.master()
	required := master.position()
	if master.info["repl_backlog_active"] != "1" {
		required = position{} // it has no replica, and takes a new replication ID for this snapshot
	}
	for _, s := range slices.Concat(g.servers[1:], g.servers[:1]) {
		if s != master && !s.catchesUp(ctx, required) {
			continue
		}
		g.Progress("waiting for a snapshot from " + s.address)
		err = s.download(ctx, required, out)
		if err == nil {
			b.Server = s.address
			return nil
		}
		err = fmt.Errorf("cannot take a snapshot from %s: %w", s.address, cmp.Or(context.Cause(ctx), err))
		if out.check.size > 0 {
			break // the output cannot be taken back
		}
	}
	return err
}

// catchesUp reports whether a replica soon has all data up to a position.
func (s *server) catchesUp(ctx context.Context, required position) bool {
	err := s.awaitPosition(ctx, required, health.MaxLag)
	return err == nil && s.rejectedCommands() == 0
}

// meter shows how much has been written to it.
type meter struct {
	show    func(string)
	what    string
	bytes   int64
	shownAt time.Time
}

func (m *meter) Write(p []byte) (int, error) {
	m.bytes += int64(len(p))
	if time.Since(m.shownAt) >= slowPoll {
		m.shownAt = time.Now()
		m.show(m.what + " " + Megabytes(m.bytes))
	}
	return len(p), nil
}

// BackUpTo publishes a backup at a path, or under a dated name if that is a directory. It then prunes
// the directory to the newest keep backups of this group, unless keep is 0.
func (g *Group) BackUpTo(ctx context.Context, path string, keep int) (Backup, error) {
	info, err := os.Stat(path)
	isDirectory := err == nil && info.IsDir()
	switch {
	case isDirectory && g.Moment != nil: // it must not count as a recent backup
		path = filepath.Join(path, datedName(g.Name+g.Moment.fileLabel(), g.Moment.At.Time()))
	case isDirectory:
		path = filepath.Join(path, datedName(g.Name, time.Now()))
	case keep > 0 || strings.HasSuffix(path, "/"):
		return Backup{}, fmt.Errorf("%s is not a directory; create it first", path)
	case err == nil && !info.Mode().IsRegular():
		return Backup{}, errors.New(path + " is not a regular file; use - to write to standard output")
	}
	var b Backup
	pruning, err := g.store(fileShelf(filepath.Dir(path), g.Name), keep, func() (written, error) {
		err := publish(path, func(out io.Writer) (err error) {
			b, err = g.BackUp(ctx, out)
			return err
		})
		return written{path, b.Bytes, b.MayLack == ""}, err
	})
	b.File, b.Pruning = path, pruning
	return b, err
}
