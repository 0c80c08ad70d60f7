package serverd

import (
	"fmt"
	"slices"
	"strings"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/reply"
)

// A server leaves its append-only files behind when appendonly is turned off, and prefers them to any
// snapshot when it next starts with appendonly yes.
//
// Rule: M-71.

// abandonedFiles are append-only files that the server has run without.
type abandonedFiles struct {
	Files []stamp `json:"files"`
	// OlderSnapshot is the snapshot that predates them, if there is one.
	OlderSnapshot stamp `json:"older_snapshot,omitzero"`
	// Volatile says that the server has since run without any persistence.
	Volatile bool `json:"volatile,omitempty"`
}

// trackAbandoned records the append-only files of a server that does not write to them.
func (s *supervisor) trackAbandoned(info reply.Fields) {
	d := &s.data
	if info["aof_enabled"] == "1" || d.notDurable != "" {
		d.inUse, d.leftBehind = true, nil
		return
	}
	files, err := d.files.appendOnly()
	if err != nil {
		return
	}
	if d.leftBehind == nil {
		d.leftBehind = &files
	}
	// A server that was started with appendonly no by mistake, and has stayed empty, has nothing newer.
	d.inUse = d.inUse || hasHadData(info)
	if !d.inUse || !d.loaded {
		return
	}
	hasChanged := !slices.Equal(files, *d.leftBehind)
	if hasChanged && info["aof_last_rewrite_time_sec"] == "-1" {
		return // another server in this directory writes them
	}
	// An operator runs BGREWRITEAOF on a server without persistence so that the next start loads the result.
	volatile := s.config.persistence() == membership.NoPersistence && !hasChanged
	s.recordAbandoned(files, volatile)
}

func hasHadData(info reply.Fields) bool {
	for _, value := range info {
		if strings.HasPrefix(value, "keys=") {
			return true
		}
	}
	return info.Number("rdb_changes_since_last_save") > 0 || info["master_link_status"] == "up"
}

func (s *supervisor) recordAbandoned(files []stamp, volatile bool) {
	abandoned := &s.data.record.Abandoned
	switch {
	case !slices.Equal(files, abandoned.Files):
		*abandoned = abandonedFiles{Files: files, Volatile: volatile}
		if slices.ContainsFunc(files, func(file stamp) bool { return file.Modified > s.data.seen.Modified }) {
			abandoned.OlderSnapshot = s.data.seen
		}
	case len(files) > 0 && volatile && !abandoned.Volatile:
		abandoned.Volatile = true
	default:
		return
	}
	s.setRecord(s.data.record)
}

// setAbandonedAside runs before a start, and moves outdated files to where the server does not load them.
func (s *supervisor) setAbandonedAside() error {
	d := &s.data
	abandoned := d.record.Abandoned
	files, _ := d.files.appendOnly() // chooseData reports the error
	if s.config.persistence() != membership.AppendOnlyFile || len(files) == 0 {
		return nil
	}
	if !slices.Equal(files, abandoned.Files) {
		return nil // the server has written them again, or an operator has restored others
	}
	paths := d.files.appendOnlyPaths()
	hasNewerSnapshot := d.seen.exists() && d.seen != abandoned.OlderSnapshot
	if !hasNewerSnapshot {
		if !abandoned.Volatile {
			return nil // the server crashed before its first snapshot, so they are its latest saved data
		}
		paths = s.ownDataFiles()
	}
	dir, err := d.files.setAside("abandoned", paths)
	if err != nil {
		return fmt.Errorf("the append-only files are outdated, because the server has since run with appendonly no; move them away: %w", err)
	}
	s.Log.Warn("not loading outdated append-only files, because the server has since run with appendonly no; delete them once you have checked the data", "moved-to", dir)
	d.seen = stampOf(d.files.snapshot)
	d.record.Abandoned = abandonedFiles{} // an operator may move them back
	s.setRecord(d.record)
	return nil
}
