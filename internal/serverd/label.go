package serverd

import (
	"context"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/rules/divergence"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
	"gosentinel/replication"
)

// When a whole synchronous group stops, its servers need only know that their data is equal. Each
// supervisor records a label for the append-only files, and gives it to the server as its replication
// ID after the next start. That replaces a save and a rewrite.

const (
	// agreementTime is how long a master pauses its writes for replicas that lack the end of its stream.
	agreementTime = time.Second
	// labelPause also covers the exit. If it ends earlier, the files grow and lose their label.
	labelPause = 5 * time.Second
	// rewriteMinBytes is the default auto-aof-rewrite-min-size, below which the files may have any number of commands.
	rewriteMinBytes = 64 << 20
)

// labelledFiles are append-only files that end at the position which the label names.
type labelledFiles struct {
	Label string  `json:"label"`
	Files []stamp `json:"files"`
}

// areIgnoredBy reports whether a server that expects the snapshot of its last stop would start empty instead.
//
// Rule: M-146.
func (l labelledFiles) areIgnoredBy(start membership.Starting) bool {
	lacksSnapshot := start.Persistence == membership.Snapshots && start.Snapshot != membership.UnknownSnapshot
	return l.Label != "" && start.HasAppendOnlyFile && lacksSnapshot
}

// labelState is the label of a server that is stopping or starting. The zero value is none.
type labelState struct {
	name string
	size int64 // of the append-only files at that position
	// offset and manifest are set during a stop.
	offset   string
	manifest stamp
	files    []stamp // set during a start
	// isFinal says that the server was stopped in order to use the label.
	isFinal bool
	// isAwaited says that a started server has the priority that announces its label, even if that is settled.
	isAwaited            bool
	loadedAt, minorityAt time.Time
}

// readLabel finds the label of a stopping server's present position, if its files can have one.
//
// Rule: M-145.
func (s *supervisor) readLabel(ctx context.Context) {
	s.data.label = labelState{}
	c := s.config
	_, _, inPod := membership.ParsePodName(s.address.Host)
	if !s.synchronous || c.persistence() != membership.AppendOnlyFile || c.savesSnapshots() || inPod {
		return
	}
	// In this order, any write after the position makes the files larger than the expected size.
	manifest := stampOf(s.data.files.manifest)
	size, err := s.data.files.appendOnlySize()
	if err != nil {
		return
	}
	answer, err := s.command(ctx, "INFO")
	if err != nil || !replaysWell(answer.Str) {
		return
	}
	info := reply.InfoFields(answer.Str)
	err = s.checkAppendOnly(ctx, info)
	if err != nil || s.data.isDamaged {
		return
	}
	s.data.label = labelState{
		name: membership.LabelOf(info["master_replid"], info.Number("master_repl_offset")),
		size: size + info.Number("aof_buffer_length"), offset: info["master_repl_offset"], manifest: manifest,
	}
}

// replaysWell reports whether a server with this INFO would get its data and position from its
// append-only files, in about the time that a snapshot takes to load.
func replaysWell(infoText string) bool {
	info := reply.InfoFields(infoText)
	// Valkey lists its own script engine as a module.
	hasModules := strings.Count(infoText, "\nmodule:name=") > strings.Count(infoText, "\nmodule:name=lua,")
	switch {
	case hasModules, !divergence.ReplaysLikeReplica(replication.VersionOf(info)):
		return false
	case isRewriting(info), info["aof_last_bgrewrite_status"] != "ok":
		return false
	case info["repl_backlog_active"] != "1":
		return false // its writes do not move its offset
	}
	return info.Number("aof_current_size") <= 2*dataMemory(info)+rewriteMinBytes
}

// stopWithLabel stops the server without a save if the whole group stops at one position, and
// reports whether it has done so.
//
// Rule: M-145.
func (s *supervisor) stopWithLabel(running context.Context, isMaster bool) bool {
	masterUsesLabel := func(r membership.Report) bool { return r.FinalOffset > 0 && r.Label == membership.LabelAccepted }
	switch {
	case isMaster && s.agreeOnLabel(running):
	case !isMaster && slices.ContainsFunc(s.data.reports, masterUsesLabel):
		s.readLabel(running)
	default:
		s.data.label = labelState{}
	}
	if s.data.label.name == "" {
		return false
	}
	s.Log.Info("stopping with the whole group, without a final snapshot", "label", s.data.label.name)
	s.data.label.isFinal = true
	// Without NOW, a master would extend its stream to request the replicas' offsets.
	_, err := s.control.do(running, "SHUTDOWN", "NOSAVE", "NOW")
	if survey.Code(err) != "" {
		s.data.label = labelState{}
		return false
	}
	return true
}

// agreeOnLabel ends the master's stream, and waits until every replica has all of it. The master keeps
// its role, because the Sentinels would promote one that has demoted itself again.
func (s *supervisor) agreeOnLabel(ctx context.Context) bool {
	verdict := func() membership.LabelVerdict {
		s.readLabel(ctx)
		if s.data.label.name == "" {
			return membership.LabelRefused
		}
		return membership.StopVerdict(s.register(ctx))
	}
	if verdict() == membership.LabelRefused {
		return false
	}
	// The pause also holds expirations, evictions, hellos and pings.
	_, err := s.command(ctx, "CLIENT", "PAUSE", strconv.FormatInt(labelPause.Milliseconds(), 10), "WRITE")
	if err != nil {
		return false
	}
	began, result := time.Now(), verdict()
	for result == membership.LabelPending && time.Since(began) < agreementTime && pause(ctx, fastPoll/4) {
		result = verdict()
	}
	if result != membership.LabelAccepted {
		return false
	}
	s.finalOffset = s.data.label.offset
	s.register(ctx)
	return true
}

// recordLabel follows a clean exit. It keeps the label unless the files have changed since its position.
func (s *supervisor) recordLabel() {
	s.removeOutdatedSnapshot()
	label := s.data.label
	files, err := s.data.files.appendOnly()
	size, sizeErr := s.data.files.appendOnlySize()
	if err != nil || sizeErr != nil || size != label.size || stampOf(s.data.files.manifest) != label.manifest {
		s.Log.Warn("the append-only files have changed during the stop; the next start needs a full sync", "size", size, "expected", label.size)
		return
	}
	s.setRecord(snapshotRecord{Snapshot: s.data.record.Snapshot, Labelled: labelledFiles{Label: label.name, Files: files}})
}

// removeOutdatedSnapshot deletes the snapshot that a final one would have replaced. It can date from the
// server's first full sync, and a start without the append-only files would take it for the group's data.
func (s *supervisor) removeOutdatedSnapshot() {
	path := s.data.files.snapshot
	if s.data.record.originOf(stampOf(path), nil) != membership.OwnSnapshot {
		return
	}
	err := os.Remove(path)
	if err != nil {
		s.Log.Warn("cannot remove a snapshot that is older than the server's data", "error", err)
	}
}

// expectLabel runs before the server starts. It takes the label out of the record, so that no later
// start finds it, and keeps the Sentinels from promoting the server until the label is settled.
//
// Rule: M-146.
func (s *supervisor) expectLabel(files []stamp) {
	recorded := s.data.record.Labelled
	if recorded.Label == "" {
		return
	}
	s.setRecord(snapshotRecord{Snapshot: s.data.record.Snapshot})
	size, err := s.data.files.appendOnlySize()
	c := s.config
	if err != nil || !slices.Equal(files, recorded.Files) || c.persistence() != membership.AppendOnlyFile || c.renamesConfig || c.isNode() {
		return
	}
	s.data.label = labelState{name: recorded.Label, size: size, files: files, isAwaited: true}
	s.markPreparing()
}

// keepUnusedLabel returns the label to the record after the server has rejected its files. Other hosts may
// still be booting, and the next start needs the label to learn that they have the same data.
//
// Rule: M-146.
func (s *supervisor) keepUnusedLabel() {
	label := s.data.label
	if label.name != "" {
		s.setRecord(snapshotRecord{Snapshot: s.data.record.Snapshot, Labelled: labelledFiles{Label: label.name, Files: label.files}})
	}
}

// settleLabel gives a loaded server its label or drops that, as the latest reports demand.
//
// Rule: M-146.
func (s *supervisor) settleLabel(ctx context.Context, info reply.Fields) {
	label := &s.data.label
	if !label.isAwaited || info["loading"] != "0" {
		return
	}
	if label.loadedAt.IsZero() {
		label.loadedAt, label.minorityAt = time.Now(), time.Now()
	}
	if !membership.MostAcceptLabel(s.data.reports) {
		label.minorityAt = time.Now()
	}
	verdict := membership.StartVerdict(s.data.reports, time.Since(label.loadedAt), time.Since(label.minorityAt))
	hasRole := info.Number("master_port") != membership.PlaceholderPort
	switch {
	case label.name == "":
	case verdict == membership.LabelRefused, hasRole:
		s.Log.Info("not restoring the replication position, because not every Sentinel has confirmed it; a full sync follows")
	case verdict == membership.LabelPending:
		return
	default:
		err := s.grantPartialSync(context.WithoutCancel(ctx), *label)
		if err != nil {
			s.Log.Warn("cannot restore the replication position; a full sync follows", "error", err)
		}
	}
	label.name = ""
	label.isAwaited = s.restorePriority(ctx, info) != nil
}
