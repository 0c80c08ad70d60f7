package serverd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
)

const (
	// saveAttempts allows for role changes, each of which closes the supervisor's connection.
	saveAttempts = 3
	// firstBaseSize bounds the empty base file, about 90 bytes, that a new server creates but does not count.
	firstBaseSize = 128
)

// stopWithSnapshot stops a server that has an append-only file with SHUTDOWN SAVE, because only a
// snapshot stores the replication position. If it returns while the server runs, SIGTERM must follow.
//
// Rule: M-16.
func (s *supervisor) stopWithSnapshot(running context.Context) {
	var err error
	for range saveAttempts {
		err = s.tryFinalSnapshot(running)
		for survey.Code(err) != "" && s.hasOnlyLoadableCopy() && s.awaitRoom(running) {
			err = s.tryFinalSnapshot(running)
		}
		if err == nil || survey.Code(err) != "" {
			break
		}
		// A server that exits sends no reply, so success looks like a closed connection.
		wait := fastPoll
		if s.data.final {
			wait = slowPoll
		}
		stillRunning := pause(running, wait)
		if !stillRunning {
			return
		}
	}
	s.data.final = false
	if err != nil && s.config.persistence() == membership.AppendOnlyFile {
		s.Log.Warn("stopping without a final snapshot; the next start may need a full sync", "reason", err)
	}
}

// hasOnlyLoadableCopy reports whether the server could neither load its data again nor copy it from a master.
//
// Rule: M-29.
func (s *supervisor) hasOnlyLoadableCopy() bool {
	return s.data.final && s.data.isDamaged && s.data.lastInfo["master_link_status"] != "up" && s.rewriter.hasGap()
}

// awaitRoom returns when another final snapshot may succeed, or false if the server has exited. Each
// attempt blocks the server, so it waits for more free space, or a minute in case that was not the cause.
func (s *supervisor) awaitRoom(running context.Context) bool {
	s.data.final = false // a kill leaves no final snapshot
	s.setReadiness("the server stops when it has saved a snapshot, because it could not load its append-only file again; free disk space in " + filepath.Dir(s.data.files.snapshot))
	s.notify(extendStop)
	free := s.data.files.freeSpace()
	for began := time.Now(); pause(running, slowPoll); {
		if s.data.files.freeSpace() > free+free/10 || time.Since(began) >= time.Minute {
			return true
		}
	}
	return false
}

// tryFinalSnapshot returns nil only if the server needs no final snapshot.
func (s *supervisor) tryFinalSnapshot(running context.Context) error {
	info, err := s.awaitDurable(running)
	if err != nil {
		return err
	}
	s.data.final = false // the server has replied, so an earlier attempt did not stop it
	if s.config.savesSnapshots() {
		err = s.keepUnknownSnapshot() // SIGTERM would overwrite it too
		if err != nil {
			return err
		}
	}
	if s.config.persistence() != membership.AppendOnlyFile {
		return nil
	}
	err = s.checkAppendOnly(running, info)
	if err != nil {
		return err
	}
	err = s.keepUnknownSnapshot()
	if err != nil {
		return err
	}
	s.Log.Info("saving a final snapshot")
	s.setRecord(snapshotRecord{Snapshot: s.data.record.Snapshot})
	s.data.final = true
	hasCompleteFile := !s.data.isDamaged && info["aof_last_bgrewrite_status"] == "ok"
	s.isSaveOptional.Store(s.config.isNode() && hasCompleteFile && !s.config.savesSnapshots())
	return s.shutDownSaving(running, info)
}

// awaitDurable waits for a rewrite of the append-only file, and returns the latest INFO. A server
// refuses to stop during the first rewrite after a start from a snapshot or after a full sync.
func (s *supervisor) awaitDurable(running context.Context) (reply.Fields, error) {
	for {
		info, err := s.pollData(running)
		if err != nil {
			return nil, err
		}
		failing := info["aof_last_bgrewrite_status"] != "ok"
		if info["loading"] == "1" || failing {
			return info, nil
		}
		if !isRewriting(info) && s.data.notDurable != textWriting {
			return info, nil
		}
		s.setReadiness("the server stops when it has rewritten its append-only file")
		pause(running, fastPoll)
	}
}

// checkAppendOnly returns nil if the append-only files on disk are those of the data in the server's memory.
func (s *supervisor) checkAppendOnly(ctx context.Context, before reply.Fields) error {
	switch {
	case s.config.renamesConfig:
		return errors.New("CONFIG is renamed")
	case s.data.notDurable != "":
		return errors.New(s.data.notDurable)
	case s.isShortened.Load():
		return errors.New("the server has only the data of a shortened append-only file")
	case before["loading"] == "1":
		return errors.New("the server is loading")
	case before["aof_enabled"] != "1":
		return errors.New("the append-only file has been turned off")
	}
	// A failed write also changes the size. The snapshot may then be the only file that loads.
	s.data.isDamaged = s.rewriter.findDamage(s.data.files, before)
	if s.data.isDamaged {
		return nil
	}
	// A restore may replace the files of a running server, and a snapshot would undo it.
	replaced := errors.New("the append-only files on disk are not those that the server writes")
	needsManifest := !strings.HasPrefix(before["redis_version"], "6.")
	if needsManifest && !stampOf(s.data.files.manifest).exists() {
		return replaced
	}
	size, err := s.data.files.appendOnlySize()
	if err != nil {
		return err
	}
	after, err := s.infoFields(ctx)
	if err != nil {
		return err
	}
	smallest, largest := before.Number("aof_current_size"), after.Number("aof_current_size")
	if needsManifest && after.Number("aof_base_size") == 0 {
		largest += firstBaseSize
	}
	if size < smallest || size > largest {
		return replaced
	}
	return nil
}

// keepUnknownSnapshot gives a snapshot that the server did not write a second name. The first name
// stays valid, in case the save fails.
func (s *supervisor) keepUnknownSnapshot() error {
	if s.data.record.originOf(s.data.seen, nil) != membership.UnknownSnapshot {
		return nil
	}
	kept := s.data.files.keptPath()
	err := os.Link(s.data.files.snapshot, kept)
	if err != nil {
		return fmt.Errorf("cannot preserve a snapshot that the server did not write: %w", err)
	}
	err = syncName(kept)
	if err != nil {
		return fmt.Errorf("cannot sync the preserved snapshot %s: %w", kept, err)
	}
	s.Log.Warn("the server will replace a snapshot that it did not write; restore a backup only while the server is stopped", "kept-as", kept)
	s.setRecord(snapshotRecord{Snapshot: s.data.seen})
	return nil
}

// recordExit records the snapshot that the server has left.
func (s *supervisor) recordExit(status int) {
	if status != 0 {
		// The final snapshot may be damaged, so the next start uses the append-only file.
		if s.data.record.AppendOnly != nil {
			s.setRecord(snapshotRecord{Snapshot: s.data.record.Snapshot})
		}
		return
	}
	record := snapshotRecord{Snapshot: stampOf(s.data.files.snapshot)}
	if !record.Snapshot.exists() || record.Snapshot == s.data.seen {
		return
	}
	appendOnly, err := s.data.files.appendOnly()
	if s.data.final && err == nil {
		record.AppendOnly = appendOnly
		record.SyncMaster = s.synchronous && s.data.lastInfo["role"] == "master"
	}
	s.setRecord(record)
	if s.data.final && s.data.isDamaged {
		s.removeDamagedFiles()
	}
}

// removeDamagedFiles follows a final snapshot, which has all their data. The next start would otherwise
// delete that snapshot to make room, and rely on these files until its rewrite has ended.
//
// Rule: M-29.
func (s *supervisor) removeDamagedFiles() {
	err := syncFile(s.data.files.snapshot)
	for _, path := range s.data.files.appendOnlyPaths() {
		if err == nil {
			err = os.Remove(path)
		}
	}
	if err != nil {
		s.Log.Warn("cannot remove the append-only files to which a write had failed", "error", err)
		return
	}
	s.Log.Info("removed the append-only files to which a write had failed; the final snapshot has their data")
}
