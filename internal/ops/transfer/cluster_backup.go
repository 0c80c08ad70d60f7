package transfer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"gosentinel/internal/wire/reply"
)

// This file takes the snapshots of all shards at one moment.
//
// Rule: M-88.

const (
	// DefaultMaxPause ends before Sentinels with a down-after of one second could suspect a paused master.
	DefaultMaxPause = 750 * time.Millisecond
	// pauseAttempts allows for a node that has just begun a save of its own.
	pauseAttempts = 3
)

// ClusterBackup describes a set that has been written.
type ClusterBackup struct {
	setManifest
	Directory string `json:"directory"`
	Bytes     int64  `json:"bytes"`
	Keys      int64  `json:"keys"`
	// PauseMS is the longest time for which a master has paused its writes.
	PauseMS int64 `json:"pause_ms"`
	Pruning
	// MayLack is set if a shard is missing, or if a restore of the cluster has not finished.
	MayLack string `json:"may_lack,omitempty"`
}

// capture is one shard's part in an attempt.
type capture struct {
	*shard
	source  *server
	conn    *replicaConn
	request [][]string // begins the snapshot
	// onDisk says why the source must write the snapshot to its disk first, or is nil.
	onDisk error
	// paused is the master's position once all masters have paused. It is zero if the master has no backlog.
	paused     position
	pausedInfo reply.Fields
	resumed    bool
	file       shardFile
}

var errPauseMissed = errors.New("the snapshots did not all begin within the pause")

// BackUpCluster publishes a dated set in a directory, and prunes that to the newest keep sets unless keep is 0.
func (g *Group) BackUpCluster(ctx context.Context, parent string, keep int, maxPause time.Duration) (b ClusterBackup, err error) {
	info, err := os.Stat(parent)
	if err != nil || !info.IsDir() {
		return b, fmt.Errorf("%s is not a directory; the backup of a Redis Cluster has a file for each shard, so create one first", parent)
	}
	lack, err := g.dropLostShards(ctx)
	if err != nil {
		return b, err
	}
	b.MayLack = cmp.Or(lack, g.unfinishedRestore(ctx))
	b.Pruning, err = g.store(setShelf(parent, g.Name), keep, func() (written, error) {
		err := g.publishSet(ctx, parent, maxPause, &b)
		return written{b.Directory, b.Bytes, b.MayLack == ""}, err
	})
	return b, err
}

// unfinishedRestore returns what a set would lack because of one, or "".
func (g *Group) unfinishedRestore(ctx context.Context) string {
	owners, bySlot := g.clusterOwners()
	for _, o := range owners {
		libraries, _ := o.libraries(ctx) // the login may lack that permission
		if libraries[lostLibrary] != "" {
			return "the restore of a recreated shard has not finished, so the set lacks keys. Run that restore, or send FUNCTION DELETE " + lostLibrary + " to " + o.address
		}
	}
	o := bySlot[markerSlot]
	if o == nil {
		return ""
	}
	markers, _ := o.ask(ctx, "EXISTS", fillMarker) // the login may lack that permission
	if markers != int64(1) {
		return ""
	}
	return "a restore of this cluster has not finished, so the set lacks keys. Run or repeat that restore, or delete the key " + fillMarker
}

// publishSet gives a set its name only when it is complete and on disk.
func (g *Group) publishSet(ctx context.Context, parent string, maxPause time.Duration, b *ClusterBackup) error {
	dir, err := makePartialDir(parent)
	if err != nil {
		return err
	}
	defer dir.Close()
	defer os.RemoveAll(dir.Name())
	for range pauseAttempts {
		err = g.captureAll(ctx, dir.Name(), maxPause, b)
		if !errors.Is(err, errPauseMissed) {
			break
		}
	}
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	b.Directory = filepath.Join(parent, setName(g.Name, b.TakenAt))
	return inOrder(
		func() error { return b.setManifest.write(dir.Name()) },
		func() error { return os.Rename(dir.Name(), b.Directory) },
		func() error { return syncPath(parent) },
	)
}

func (g *Group) captureAll(ctx context.Context, dir string, maxPause time.Duration, b *ClusterBackup) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var captures []*capture
	for k, s := range g.shards {
		captures = append(captures, &capture{shard: s, file: shardFile{File: fmt.Sprintf("shard-%d.rdb", k+1)}})
	}
	g.Progress("waiting for the nodes' background saves")
	err := inOrder(
		func() error { return concurrently(captures, func(c *capture) error { return c.connect(ctx) }) },
		func() error { return g.checkTopology(ctx) },
	)
	if err != nil {
		return err
	}
	for _, c := range captures {
		if c.onDisk != nil {
			g.Notice(fmt.Sprintf("Warning: %s writes the snapshot to its own disk first, and rejects writes if that fills up. To avoid that, allow CONFIG and CLIENT REPLY (%v).", c.source.address, c.onDisk))
		}
	}
	began := time.Now()
	err = beginSnapshots(ctx, captures, maxPause)
	b.PauseMS = max(b.PauseMS, time.Since(began).Milliseconds())
	err = cmp.Or(g.checkTopology(ctx), err)
	if err != nil {
		return err
	}
	g.Progress("receiving the snapshots")
	err = concurrently(captures, func(c *capture) error {
		err := c.receive(filepath.Join(dir, c.file.File))
		if err != nil {
			cancel(fmt.Errorf("cannot save the snapshot of %s: %w", c.source.address, err))
		}
		return context.Cause(ctx)
	})
	b.setManifest = setManifest{Version: completeSetVersion, Cluster: g.Name, TakenAt: began, MissingSlots: g.unownedSlots()}
	if len(b.MissingSlots) > 0 {
		b.Version = partialSetVersion
	}
	b.Bytes, b.Keys = 0, 0
	for _, c := range captures {
		b.Shards = append(b.Shards, c.file)
		b.Bytes += c.file.Bytes
		b.Keys += c.file.Keys
	}
	return err
}

// connect does everything that can precede the pause. It prefers a replica, whose fork delays no client.
func (c *capture) connect(ctx context.Context) error {
	c.source = c.master
	for _, replica := range c.replicas {
		if replica.catchesUp(ctx, c.master.position()) {
			c.source = replica
			break
		}
	}
	err := c.source.awaitNoChild(ctx)
	if err != nil {
		return err
	}
	c.conn, err = c.source.dialForSnapshot(ctx)
	if err != nil {
		return fmt.Errorf("cannot take a snapshot from %s: %w", c.source.address, err)
	}
	c.request, c.onDisk = c.conn.immediateDisklessSync(ctx, c.source)
	if c.onDisk != nil {
		c.request = [][]string{fullSyncCommand}
	}
	return nil
}

// beginSnapshots pauses all masters, and resumes each when its snapshot has begun. The servers end the pause themselves after maxPause.
func beginSnapshots(parent context.Context, captures []*capture, maxPause time.Duration) error {
	ctx, cancel := context.WithTimeout(parent, maxPause)
	defer cancel()
	defer concurrently(captures, func(c *capture) error { return c.resume(parent) })
	err := inOrder(
		func() error { return concurrently(captures, func(c *capture) error { return c.pause(ctx, maxPause) }) },
		func() error { return concurrently(captures, func(c *capture) error { return c.begin(ctx) }) },
	)
	deadline, _ := ctx.Deadline()
	if err != nil && (!time.Now().Before(deadline) || errors.Is(err, errOlderSnapshot)) {
		return fmt.Errorf("%w of %v (%w); raise --max-pause", errPauseMissed, maxPause, err)
	}
	return err
}

func (c *capture) pause(ctx context.Context, maxPause time.Duration) error {
	err := c.master.do(ctx, "CLIENT", "PAUSE", strconv.FormatInt(maxPause.Milliseconds(), 10), "WRITE")
	if err != nil {
		return err
	}
	c.paused, err = c.master.readPosition(ctx)
	return err
}

func (c *capture) resume(ctx context.Context) error {
	if c.resumed {
		return nil
	}
	c.resumed = true
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second) // the pause expires anyway
	defer cancel()
	return c.master.do(ctx, "CLIENT", "UNPAUSE")
}

// readPosition returns zero for a master without a backlog, whose offset does not count its writes.
func (s *server) readPosition(ctx context.Context) (position, error) {
	known := s.info
	err := s.refresh(ctx)
	if err != nil {
		s.info = known // a later attempt compares the run ID
		return position{}, err
	}
	if s.info["repl_backlog_active"] != "1" {
		return position{}, nil
	}
	return s.position(), nil
}

func (c *capture) begin(ctx context.Context) error {
	defer c.resume(ctx)
	if c.source != c.master {
		err := c.source.awaitPosition(ctx, c.paused, stallLimit)
		if err != nil {
			return fmt.Errorf("%s has not caught up: %w", c.source.address, err)
		}
	}
	keepOpen := context.AfterFunc(ctx, func() { c.conn.Close() })
	err := c.conn.beginSnapshot(c.paused, c.request...)
	if !keepOpen() {
		return errors.New(c.source.address + " has not forked in time")
	}
	if err != nil {
		return fmt.Errorf("cannot take a snapshot from %s: %w", c.source.address, err)
	}
	// Another client's CLIENT UNPAUSE ends the pause too. Only the master's PING may have followed, and no write is that short.
	const pingBytes = int64(len("*1\r\n$4\r\nping\r\n"))
	after, err := c.master.readPosition(ctx)
	if err != nil {
		return err
	}
	if c.paused.replID != "" && after.offset > c.paused.offset+pingBytes {
		return fmt.Errorf("%w, because another client has ended it on %s", errPauseMissed, c.master.address)
	}
	c.pausedInfo = c.master.info
	return nil
}

func (c *capture) receive(path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	var check checker
	digest := sha256.New()
	err = c.conn.receiveSnapshot(io.MultiWriter(&check, digest, &sparingWriter{file: file}))
	c.file.Bytes = check.size // also after a failure, to make room for the next attempt
	if err != nil {
		return err
	}
	c.conn.Close()
	c.file.Server, c.file.Keys, c.file.SHA256 = c.source.address, check.keys(c.pausedInfo), hex.EncodeToString(digest.Sum(nil))
	for _, r := range c.node.Slots {
		c.file.Slots = append(c.file.Slots, [2]int{r.First, r.Last})
	}
	err = check.verify()
	if err != nil {
		return fmt.Errorf("it %w", err)
	}
	return file.Sync()
}
