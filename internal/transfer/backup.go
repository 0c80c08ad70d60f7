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

	"gosentinel/internal/health"
)

// Backup describes a snapshot that has been written.
type Backup struct {
	Master   string   `json:"master"`
	Server   string   `json:"server"`
	File     string   `json:"file,omitempty"`
	Bytes    int64    `json:"bytes"`
	Verified bool     `json:"checksum_verified"` // false if the server has rdbchecksum no
	Pruned   []string `json:"pruned,omitempty"`
}

// BackUp writes a snapshot with every write that the master has acknowledged so far.
//
// Rule: M-40.
func (g *Group) BackUp(ctx context.Context, out io.Writer) (Backup, error) {
	master := g.master()
	err := master.refresh(ctx)
	if err != nil {
		return Backup{}, err
	}
	if !master.isMaster() {
		return Backup{}, fmt.Errorf("%s is not a master at the moment; run 'gosentinel status'", master.address)
	}
	required := master.position()
	if master.info["repl_backlog_active"] != "1" {
		required = position{} // it has no replica, and takes a new replication ID for this snapshot
	}
	var check checker
	out = io.MultiWriter(&check, out, &meter{show: g.Progress, what: "received"})
	for _, s := range slices.Concat(g.servers[1:], g.servers[:1]) {
		if s != master && !s.catchesUp(ctx, required) {
			continue
		}
		g.Progress("waiting for a snapshot from " + s.address)
		err = s.download(ctx, required, out)
		if err == nil {
			return finished(Backup{Master: g.Name, Server: s.address}, &check)
		}
		err = fmt.Errorf("cannot take a snapshot from %s: %w", s.address, cmp.Or(context.Cause(ctx), err))
		if check.size > 0 {
			break // the output cannot be taken back
		}
	}
	return Backup{}, err
}

func finished(b Backup, check *checker) (Backup, error) {
	err := check.verify()
	if err != nil {
		return b, fmt.Errorf("the snapshot from %s %w", b.Server, err)
	}
	b.Bytes, b.Verified = check.size, check.hasChecksum()
	return b, nil
}

// catchesUp reports whether a replica soon has all data up to a position.
func (s *server) catchesUp(ctx context.Context, required position) bool {
	err := s.awaitPosition(ctx, required, health.MaxLag)
	hasRejectedCommands := s.info.Number("unexpected_error_replies") > 0
	return err == nil && !hasRejectedCommands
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
	case isDirectory:
		path = filepath.Join(path, datedName(g.Name, time.Now()))
	case keep > 0 || strings.HasSuffix(path, "/"):
		return Backup{}, fmt.Errorf("%s is not a directory; create it first", path)
	case err == nil && !info.Mode().IsRegular():
		return Backup{}, errors.New(path + " is not a regular file; use - to write to standard output")
	}
	var b Backup
	err = publish(path, func(out io.Writer) (err error) {
		b, err = g.BackUp(ctx, out)
		return err
	})
	b.File = path
	if err == nil && keep > 0 {
		b.Pruned, err = prune(path, g.Name, keep)
	}
	return b, err
}
