package serverd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/reply"
)

const textWriting = "the server is writing its append-only file"

// dataState is what the supervisor knows about the server's data files.
type dataState struct {
	files  dataFiles
	record snapshotRecord
	// notDurable says why a server that started from a snapshot has no current append-only file, or is "".
	notDurable string
	// hasResynced says that a full sync has replaced the server's data, but not its append-only file yet.
	hasResynced bool
	// pausesWrites says that pauseUntilDurable is not done yet.
	pausesWrites bool
	seen         stamp        // the snapshot at the previous poll
	lastInfo     reply.Fields // INFO at the previous poll
	wasWriting   bool         // the previous poll showed a save or a full sync
	loaded       bool         // the server has loaded its file
	final        bool         // SHUTDOWN SAVE is the only request to stop that the server has received
	inUse        bool         // this process has had data or an append-only file
	// leftBehind has the append-only files at the first poll that showed appendonly off, and is nil while it is on.
	leftBehind *[]stamp
	// isDamaged says that the stop has found append-only files that may not load.
	isDamaged bool
	// resumes is the claim of the final snapshot that the server has started from, or the zero value.
	resumes membership.CleanStop
	// exited is the text of that condition, or "".
	exited string

	reports []membership.Report // of the latest registration before the final snapshot
	// replacedSettings has the operator's values of the settings that the supervisor has changed temporarily.
	replacedSettings map[string]string
	// hasSkippedCompression is set once the start has turned compression off, and isStarted once it must be on again.
	hasSkippedCompression, isStarted bool
}

// chooseData decides which file the server loads.
//
// Rule: M-15.
func (s *supervisor) chooseData() error {
	files := s.config.dataFiles()
	s.data = dataState{files: files, record: files.readRecord(), seen: stampOf(files.snapshot), replacedSettings: map[string]string{}}
	s.removeTemporaryFiles()
	// No server loads it, and trackResync would take it for a full sync.
	_ = os.Remove(files.temporaryPart())
	err := s.setAbandonedAside()
	if err != nil {
		return err
	}
	s.trimZeroTail()
	s.rewriter.listFiles(files, true)
	appendOnly, err := files.appendOnly()
	if err != nil {
		return fmt.Errorf("cannot read the server's data directory: %w", err)
	}
	if s.config.renamesConfig {
		s.data.record.AppendOnly = nil // the append-only file could not be enabled again
	}
	found := membership.Starting{
		Persistence:       s.config.persistence(),
		Snapshot:          s.data.record.originOf(s.data.seen, appendOnly),
		HasAppendOnlyFile: len(appendOnly) > 0,
		MayServe:          s.mayServeAtStart,
		SnapshotBytes:     s.data.seen.Size,
	}
	s.takeClaim(found)
	switch found.Decide() {
	case membership.KeepSnapshot:
		kept := files.keptPath()
		s.Log.Warn("not loading a snapshot of unknown origin; delete it if it is not a backup", "renamed-to", kept,
			"to-restore", "stop the server, turn persistence on, move any append-only files away and rename it back")
		return moveSnapshot(files.snapshot, kept)
	case membership.DiscardSnapshot:
		unused := files.snapshot + ".unused"
		s.Log.Info("not loading a leftover snapshot, because persistence is off", "renamed-to", unused)
		return moveSnapshot(files.snapshot, unused)
	case membership.FromSnapshot:
		s.data.pausesWrites = found.MayServe && found.HasAppendOnlyFile
		err = s.startFromSnapshot()
		if err != nil {
			return err
		}
	}
	if found.Persistence == membership.AppendOnlyFile && found.HasAppendOnlyFile {
		s.markShortened()
	}
	if s.data.seen.exists() && found.Snapshot != membership.FinalSnapshot {
		s.setRecord(snapshotRecord{Snapshot: s.data.seen})
	}
	return nil
}

func moveSnapshot(from, to string) error {
	err := renameDurably(from, to)
	if err != nil {
		return fmt.Errorf("the server must not load or overwrite this snapshot; move it away: %w", err)
	}
	return nil
}

func (s *supervisor) startFromSnapshot() error {
	files := s.data.files
	if s.config.renamesConfig {
		return fmt.Errorf("the server would ignore %s, and CONFIG is renamed; rename the file to %s to load it", files.snapshot, files.single)
	}
	s.Log.Info("starting from the snapshot, and then writing a new append-only file", "snapshot", files.snapshot)
	s.data.notDurable = "the server is loading its snapshot"
	s.config.options = append(s.config.options, "--appendonly", "no")
	// Priority 0 forbids a promotion, which the marker would allow.
	if s.config.priority() != "0" {
		s.config.options = append(s.config.options, "--replica-priority", strconv.Itoa(membership.PreparingPriority))
	}
	return nil
}

func (c *serverConfig) priority() string {
	const serverDefault = "100"
	return cmp.Or(c.value("replica-priority"), serverDefault)
}

func (s *supervisor) setRecord(record snapshotRecord) {
	record.Abandoned = s.data.record.Abandoned // it outlasts any snapshot
	s.data.record = record
	err := s.data.files.writeRecord(record)
	if err != nil {
		// The previous record may call a snapshot final that no longer is.
		_ = os.Remove(s.data.files.recordPath())
		s.Log.Warn("cannot record the origin of the snapshot; the next start may need a full sync", "error", err)
	}
}

// pollData follows the server's data files, and returns its INFO.
func (s *supervisor) pollData(ctx context.Context) (reply.Fields, error) {
	// In this order, INFO shows whatever the server did to write the file.
	snapshot := stampOf(s.data.files.snapshot)
	info, err := s.infoFields(ctx)
	if err != nil {
		return nil, err
	}
	writing := mayHaveWrittenSnapshot(s.data.lastInfo, info)
	if snapshot != s.data.seen && snapshot.exists() {
		if writing || s.data.wasWriting {
			s.setRecord(snapshotRecord{Snapshot: snapshot})
		}
	}
	s.data.seen, s.data.lastInfo, s.data.wasWriting = snapshot, info, writing
	s.data.loaded = s.data.loaded || info["loading"] == "0"
	s.hasLoaded.Store(s.data.loaded)
	s.followStart(ctx, info)
	if s.data.notDurable != "" && info["loading"] == "0" {
		s.data.notDurable = s.enableAppendOnly(ctx, info)
		s.pauseUntilDurable(ctx, info)
	}
	s.trackShortened(ctx, info)
	s.trackResync(info)
	s.trackAbandoned(info)
	return info, nil
}

// pauseUntilDurable holds the writes of a cluster node that has started from its snapshot as a master, because
// no file that a start loads would have them. A group's master is not promoted that early.
//
// Rule: M-102.
func (s *supervisor) pauseUntilDurable(ctx context.Context, info reply.Fields) {
	if !s.data.pausesWrites {
		return
	}
	if s.data.notDurable == "" || info["role"] != "master" {
		s.data.pausesWrites = false
		_, _ = s.command(ctx, "CLIENT", "UNPAUSE") // otherwise the pause expires
		return
	}
	if info["aof_last_bgrewrite_status"] == "err" {
		// The previous append-only file still has every write, and needs no space for a rewrite.
		s.Log.Warn("stopping the server, because its first rewrite has failed; the next start loads the append-only file")
		s.setRecord(snapshotRecord{Snapshot: s.data.record.Snapshot})
		_, _ = s.command(ctx, "SHUTDOWN", "NOSAVE", "NOW", "FORCE") // a server that exits sends no reply
		return
	}
	// The pause outlasts two missed polls.
	_, err := s.command(ctx, "CLIENT", "PAUSE", strconv.FormatInt((3*slowPoll).Milliseconds(), 10), "WRITE")
	if err != nil {
		s.Log.Warn("cannot pause writes until the append-only file is complete", "error", err)
		s.data.pausesWrites = false
	}
}

// temporaryPart is where a server appends its writes until its first rewrite ends.
func (f dataFiles) temporaryPart() string {
	return filepath.Join(filepath.Dir(f.manifest), "temp-"+filepath.Base(f.single)+".incr")
}

// trackResync tells the rewrite that follows a full sync from a routine one, during which the files stay current.
func (s *supervisor) trackResync(info reply.Fields) {
	if info["master_sync_in_progress"] == "1" {
		s.data.hasResynced = s.config.persistence() == membership.AppendOnlyFile
		return
	}
	// A sync can fit between two polls. Since Redis 7.0, the temporary file shows it afterwards.
	hasTemporaryPart := isRewriting(info) && stampOf(s.data.files.temporaryPart()).exists()
	s.data.hasResynced = hasTemporaryPart || (s.data.hasResynced && isRewriting(info))
}

// outdatedFiles says why the server's files would not restore its data after a power cut, or returns "".
//
// Rule: M-73.
func (s *supervisor) outdatedFiles() string {
	if s.data.notDurable == "" && s.data.hasResynced {
		return "the server is replacing its append-only file after a full sync"
	}
	return s.data.notDurable
}

// mayHaveWrittenSnapshot reports whether two INFO replies show a save or a full sync.
func mayHaveWrittenSnapshot(before, now reply.Fields) bool {
	for _, running := range []string{"rdb_bgsave_in_progress", "master_sync_in_progress", "loading"} {
		if now[running] == "1" {
			return true
		}
	}
	for _, result := range []string{"rdb_last_save_time", "rdb_saves", "master_replid", "master_link_status", "aof_base_size"} {
		if now[result] != before[result] {
			return true
		}
	}
	return false
}

// enableAppendOnly takes the next step toward a current append-only file. It returns why there is
// none yet, or "". The server replaces the previous files only when the new ones are complete.
func (s *supervisor) enableAppendOnly(ctx context.Context, info reply.Fields) string {
	if info["aof_enabled"] != "1" {
		s.prepareBacklog(ctx)
		s.removeFinalSnapshot()
		_, err := s.command(ctx, "CONFIG", "SET", "appendonly", "yes")
		if err != nil {
			return "cannot enable the append-only file: " + err.Error()
		}
		return textWriting
	}
	if info["aof_last_bgrewrite_status"] != "ok" {
		return "the server cannot write its append-only file; check its log and the free disk space"
	}
	if isRewriting(info) {
		return textWriting
	}
	// A priority that was set in the meantime stays. A master does not report its own.
	hasMarker := info["role"] == "master" || info.Number("slave_priority") == membership.PreparingPriority
	if hasMarker && !s.stopping {
		_, err := s.command(ctx, "CONFIG", "SET", "replica-priority", s.config.priority())
		if err != nil {
			return "cannot restore replica-priority: " + err.Error()
		}
	}
	s.Log.Info("the append-only file is complete")
	return ""
}

func isRewriting(info reply.Fields) bool {
	return info["aof_rewrite_in_progress"] == "1" || info["aof_rewrite_scheduled"] == "1"
}

// removeFinalSnapshot frees disk space for the rewrite. The previous append-only file has the same data.
func (s *supervisor) removeFinalSnapshot() {
	if s.config.savesSnapshots() {
		return // the operator expects a snapshot
	}
	files := s.data.files
	appendOnly, err := files.appendOnly()
	if err == nil && s.data.record.originOf(stampOf(files.snapshot), appendOnly) == membership.FinalSnapshot {
		_ = os.Remove(files.snapshot)
	}
}
