package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/data/datafile"
)

// backUpLastCopy saves a server that no master has confirmed as current.
//
// Rule: M-48.
func (g *Group) backUpLastCopy(ctx context.Context, out *snapshotWriter, b *Backup, cause error) error {
	var copies []*server
	var failures []error
	for _, s := range g.servers {
		err := s.checkHasData(ctx)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		copies = append(copies, s)
	}
	if len(copies) == 0 {
		return fmt.Errorf("%w, and no server has a copy to save: %s; %s", cause, oneLine(failures), seeGroupDown)
	}
	slices.SortStableFunc(copies, func(a, b *server) int { return cmp.Compare(b.position().offset, a.position().offset) })
	// A replica without a link sends no snapshot, so only its own host can read one.
	k := slices.IndexFunc(copies, func(s *server) bool { return s.isMaster() || s.isLinked() })
	if k >= 0 {
		b.describeCopy(copies[k], copies, cause)
		return copies[k].download(ctx, position{}, out)
	}
	local, err := findLocal(ctx, copies)
	if err != nil {
		return fmt.Errorf("%w. %s has a copy, which only its own host can save: %w; %s", cause, copies[0].address, err, seeGroupDown)
	}
	b.describeCopy(local.server, copies, cause)
	g.Progress("waiting for a background save on " + local.address)
	return local.copySnapshot(ctx, out)
}

func oneLine(failures []error) string {
	return strings.ReplaceAll(errors.Join(failures...).Error(), "\n", "; ")
}

// checkHasData refuses an empty server, which may have lost its disk. Its snapshot could replace a good file.
func (s *server) checkHasData(ctx context.Context) error {
	err := s.probe(ctx)
	keys, _ := s.keys()
	switch {
	case err != nil:
		return err
	case s.info["loading"] == "1":
		return errors.New(s.address + " is still loading its data")
	case keys == 0:
		return errors.New(s.address + " has no keys")
	}
	return nil
}

func (b *Backup) describeCopy(s *server, copies []*server, cause error) {
	b.Server = s.address
	downSeconds := s.info.Number("master_link_down_since_seconds")
	lack := "it has not reached a master since it started, so the file may lack any later write"
	switch {
	case s.isMaster():
		lack = "it is a master, but if another has replaced it, the file lacks that one's writes"
	case s.isLinked():
		lack = "it is a replica, so the file may lack its master's latest writes"
	case downSeconds >= 0 && downSeconds <= s.info.Number("uptime_in_seconds"):
		lack = fmt.Sprintf("it lost its master %d s ago, so the file may lack the writes from shortly before that onward", downSeconds)
	}
	b.MayLack = fmt.Sprintf("%v. This is the copy of %s: %s", cause, s.address, lack)
	if s.info["cluster_enabled"] == "1" {
		b.MayLack += ". It is a node of a Redis Cluster, so the file has only one shard"
	}
	for _, other := range copies {
		if !s.position().covers(other.position()) {
			keys, _ := other.keys()
			b.MayLack += fmt.Sprintf(". %s has %s and may be newer; save it on its host with --server %[1]s", other.address, plural.Count(int(keys), "key"))
		}
	}
}

// copySnapshot has the server write its own snapshot file, and copies that.
func (l *localServer) copySnapshot(ctx context.Context, out *snapshotWriter) error {
	runID, began := l.info["run_id"], time.Now()
	reset, err := l.useStandardFormat(ctx)
	if err != nil {
		return err
	}
	defer reset()
	err = inOrder(
		func() error { return l.awaitNoChild(ctx) },
		func() error { return l.do(ctx, "BGSAVE") },
		func() error { return l.awaitNoChild(ctx) },
	)
	if err != nil {
		return err
	}
	// A server also cancels a save without an error, when it begins a full sync.
	wasInterrupted := l.info["run_id"] != runID || l.info["loading"] == "1"
	if wasInterrupted || l.info["rdb_last_bgsave_status"] != "ok" {
		return fmt.Errorf("%s has not saved a snapshot; check its log and the free space in %s", l.address, l.config["dir"])
	}
	file, err := os.OpenFile(pathOf(l.config, "dbfilename"), os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	// A tunnel or a container can make another host's server look local, and this file is then unrelated.
	if predates(datafile.ReadHeader(io.NewSectionReader(file, 0, keptHeadBytes)).Numbers["ctime"], began) {
		return fmt.Errorf("%s is older than the snapshot that %s has just saved; run the command on that server's host, or in its container", file.Name(), l.address)
	}
	out.source = l.info
	_, err = io.Copy(out, file)
	return err
}

// predates reports whether a snapshot with the header field ctime, in Unix seconds, was begun before a time.
func predates(ctime int64, began time.Time) bool {
	// The server takes ctime from the kernel's coarse clock, which is up to one timer tick behind.
	// A tick is at most 10 ms, and a virtual machine can deliver it late.
	const coarseClockLag = 100 * time.Millisecond
	return ctime < began.Add(-coarseClockLag).Unix()
}

// awaitNoChild waits until the server neither saves nor rewrites.
func (s *server) awaitNoChild(ctx context.Context) error {
	for {
		err := s.refresh(ctx)
		isBusy := s.info["rdb_bgsave_in_progress"] == "1" || s.info["aof_rewrite_in_progress"] == "1"
		if err != nil || !isBusy {
			return err
		}
		_ = sleep(ctx, slowPoll) // the next request fails if ctx has ended
	}
}
