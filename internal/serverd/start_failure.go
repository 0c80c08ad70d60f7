package serverd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"

	"gosentinel/internal/data/datafile"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/syntax"
)

// This file tells the Sentinels why a server has not started, and how to repair it.
//
// Rule: M-19, M-26.

// noRunID is the run ID of a server that is not running.
const noRunID = "0000000000000000000000000000000000000000"

func failedStart(cause, step string) membership.Condition {
	return membership.Condition{Code: membership.StartFailed, Text: cause, Step: step}
}

// reportStartFailure registers without a process, so the server cannot count as running.
func (s *supervisor) reportStartFailure(ctx context.Context, failure membership.Condition) []membership.Report {
	s.runID = noRunID
	s.startFailure = failure
	s.checkDisk()
	reports := s.register(ctx)
	if len(reports) < len(s.known) {
		reports = s.register(ctx) // the first round has discovered more Sentinels
	}
	return reports
}

// handleFailedStart follows a server that has exited before it had loaded its data. A server checks
// its configuration and opens its sockets before it loads, and exits with status 1 if it rejects anything.
// crash is the cause in its log, or "".
func (s *supervisor) handleFailedStart(ctx context.Context, status int, listened bool, crash string) {
	if status != 1 || crash != "" {
		s.reportStartFailure(ctx, s.explainCrash(status, listened, crash))
		return
	}
	_, err := s.data.files.appendedFiles()
	if errors.Is(err, datafile.ErrFormat) {
		s.reportStartFailure(ctx, failedStart("cannot load the damaged manifest of its append-only files", s.moveAdvice()+" Otherwise restore a backup"))
		return
	}
	if !listened {
		s.reportStartFailure(ctx, s.explainEarlyExit(ctx))
		return
	}
	newer := s.newerFile(ctx)
	if newer != "" {
		failure := failedStart("cannot load "+filepath.Base(newer)+", which has the format of a newer version or another product",
			"Install the server version that wrote it or, if the master runs this version, move this server's data files away")
		s.Log.Error("the server "+withStep(failure), "file", newer)
		s.reportStartFailure(ctx, failure)
		return
	}
	damaged := s.damagedFile(ctx)
	if damaged == "" {
		s.reportStartFailure(ctx, failedStart("exited while loading its data", "Read its log, and check for a missing file or module, or data of a newer server version"))
		return
	}
	failure := failedStart("cannot load its damaged file "+filepath.Base(damaged), s.moveAdvice()+" "+s.salvageAdvice(damaged))
	reports := s.reportStartFailure(ctx, failure)
	if !membership.MostReport(reports, membership.Spare) {
		s.Log.Error("the server's data may be the only copy, because the group is not serving; the server "+withStep(failure), "file", damaged)
		return
	}
	aside, err := s.data.files.setAside("damaged", s.ownDataFiles())
	if err != nil {
		s.Log.Error("cannot set the damaged data aside", "file", damaged, "error", err)
		return
	}
	s.Log.Warn("set the server's damaged data aside, so that its next start copies the master; delete it once the server has rejoined", "file", damaged, "moved-to", aside)
	s.reportStartFailure(ctx, failedStart("had damaged data, which is now in "+aside, "Its next start copies the master"))
}

func (s *supervisor) explainCrash(status int, listened bool, crash string) membership.Condition {
	const killed = 128 + int(syscall.SIGKILL) // as by the kernel when memory runs out
	switch {
	case status == killed && crash == "":
		return failedStart(fmt.Sprintf("exited with status %d during its start, because it was killed", status), "Check that its data fits in memory")
	case crash == "":
		return failedStart(fmt.Sprintf("exited with status %d during its start", status), "Read its log")
	case !listened || len(s.ownDataFiles()) == 0:
		return failedStart(fmt.Sprintf("crashed during its start, and logged: %.200s", crash), "Read its log")
	}
	return failedStart(fmt.Sprintf("crashed while loading its data, and logged: %.200s", crash), s.moveAdvice()+" Otherwise try another server version, or restore a backup")
}

// explainEarlyExit uses a temporary server, because the real one's output can contain passwords.
func (s *supervisor) explainEarlyExit(ctx context.Context) membership.Condition {
	settings := s.config.settings()
	_, err := settings.ChangeFrom(ctx, settings, nil)
	if err != nil {
		s.Log.Error("the server cannot start until its configuration is corrected", "error", s.withoutPasswords(err))
		return failedStart("cannot start until its configuration is corrected: "+s.publicRejection(err, s.defaultSettings(ctx)), "")
	}
	return failedStart("exited before it opened its sockets", "Read its log, and check that its address is free and that it can write its directory and log file")
}

// moveAdvice precedes any advice to repair a file. A repaired file lacks writes, and a cold start
// may still prefer it to an intact copy, but never prefers an empty server.
func (s *supervisor) moveAdvice() string {
	dir, _ := filepath.Abs(filepath.Dir(s.data.files.snapshot))
	var names []string
	for _, path := range s.ownDataFiles() {
		names = append(names, syntax.ShellWord(s.data.files.relative(path)))
	}
	return fmt.Sprintf("If a server that was in sync has started, run `cd %s && mv %s $(mktemp -d damaged-XXXXXX)` on this server's host, and start it again.",
		syntax.ShellWord(dir), strings.Join(names, " "))
}

func (s *supervisor) salvageAdvice(damaged string) string {
	if s.data.files.isSnapshot(damaged) {
		return "Otherwise restore a backup"
	}
	checker := "redis-check-aof"
	if strings.HasPrefix(filepath.Base(s.config.program), "valkey") {
		checker = "valkey-check-aof"
	}
	path, _ := filepath.Abs(damaged)
	return fmt.Sprintf("Otherwise restore a backup, or copy that directory and run `%s --fix %s`, which discards the file's writes after the damage",
		checker, syntax.ShellWord(path))
}
