package serverd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/data/trial"
	"gosentinel/internal/survey"
	"gosentinel/internal/sys/filewatch"
)

// ConfigStatus is the reply to GET /config. It has no values, because the route needs no password.
//
// Rule: M-50.
type ConfigStatus struct {
	// CheckedAt is a time at which the supervisor had processed every change of its files.
	CheckedAt time.Time `json:"checked_at,omitzero"`
	Restart   []string  `json:"needs_restart,omitempty"`
	Rejected  string    `json:"rejected,omitempty"`
}

const (
	// retryInterval spaces the attempts at a failed reload, each of which starts a temporary server.
	retryInterval = 3 * time.Second
	// emptyFileGrace is the time that a command such as `tool > file` has to fill the file again. It is
	// short, because emptying a file is also how an operator deletes its last user.
	emptyFileGrace = 10 * time.Second
)

// reloader is the state of followFiles.
type reloader struct {
	polledAt     time.Time
	certificates filewatch.Watcher
	pending      map[string]*reload // by subject
	applied      *Settings
	// seen and processed are the configuration's text at the last poll and at the last reload.
	seen, processed string
	seenAt          time.Time      // when seen last changed
	fileSizes       map[string]int // at the last successful reload
	failure         string         // the last error that was logged
	failedAt        time.Time      // when the reload of processed failed, or zero if a retry cannot help
	status          ConfigStatus
	// editedPasswords are those in the file at the last reload, which the server may not have.
	editedPasswords []string
}

// followFiles passes changed settings, users, passwords and certificates to the running server.
//
// Rule: M-13, M-50.
func (s *supervisor) followFiles(ctx context.Context) {
	r := &s.reloader
	if !s.mayReload.Load() || time.Since(r.polledAt) < filewatch.Interval {
		return
	}
	r.polledAt = time.Now()
	s.followSecrets(ctx)
	s.followConfig(ctx)
	if r.seen == r.processed && len(r.pending) == 0 {
		r.status.CheckedAt = r.polledAt
	}
	status := r.status
	s.configStatus.Store(&status)
}

func (s *supervisor) followConfig(ctx context.Context) {
	if s.config.hasPipe {
		return
	}
	r := &s.reloader
	previous := r.seen
	config, err := s.readConfig()
	r.seen = fmt.Sprint(err)
	if err == nil {
		s.followMemory(config)
		r.seen = config.text()
	}
	isRetryDue := !r.failedAt.IsZero() && time.Since(r.failedAt) >= retryInterval
	switch {
	case r.seen != previous:
		r.seenAt, r.failure = time.Now(), ""
		return // an editor may still be writing
	case r.seen == r.processed && !isRetryDue:
		return
	case !s.data.loaded || s.data.notDurable != "":
		return // the start is still changing settings itself
	}
	if err == nil {
		err = s.reloadConfig(ctx, config)
	}
	if errors.Is(err, errPostponed) || ctx.Err() != nil {
		return
	}
	r.processed, r.status.Rejected, r.failedAt = r.seen, "", time.Time{}
	if err == nil {
		return
	}
	r.status.Rejected = s.publicRejection(err, s.runningSettings(ctx))
	s.logReloadFailure(err)
	if !needsEdit(err) {
		r.failedAt = time.Now()
	}
}

func (s *supervisor) logReloadFailure(err error) {
	text := s.withoutPasswords(err)
	if text != s.reloader.failure {
		s.Log.Error("cannot reload the configuration; keeping the previous one. Correct it before the next restart", "error", text)
	}
	s.reloader.failure = text
}

var (
	// errPostponed means that the next poll continues the reload.
	errPostponed             = errors.New("the reload is postponed")
	errRemovesAuthentication = errors.New("a reload never turns authentication off; restart the server if that is intended")
)

// needsEdit reports whether the text itself is at fault. Any other cause, such as a full disk or a missing
// certificate, can end while the text stays the same.
func needsEdit(err error) bool {
	if exit, ok := errors.AsType[*trial.ExitError](err); ok {
		return exit.Directive != ""
	}
	return errors.Is(err, errRemovesAuthentication)
}

func (s *supervisor) reloadConfig(ctx context.Context, config *serverConfig) error {
	r := &s.reloader
	r.editedPasswords = config.passwords()
	_, err := config.address()
	if err == nil {
		err = s.addPasswords(config)
	}
	if err != nil {
		return err
	}
	config.grantDisabledDefault()
	edited := config.settings()
	removed := edited.removedAuthentication(r.applied)
	if len(removed) > 0 {
		// The file may be incomplete, so none of its changes applies.
		r.status.Restart = removed
		return fmt.Errorf("%s: %w", strings.Join(removed, ", "), errRemovesAuthentication)
	}
	if r.awaitsContent(config) {
		return errPostponed
	}
	change, err := edited.ChangeFrom(ctx, r.applied, nil)
	if err == nil {
		err = s.applyChange(ctx, change)
	}
	if err != nil {
		return err
	}
	for _, name := range change.Live {
		r.applied.lines[name] = edited.lines[name]
		delete(s.data.replacedSettings, name) // the server now has the operator's new value
		delete(s.config.values, name)
		if config.values[name] != nil {
			s.config.values[name] = config.values[name]
		}
	}
	r.status.Restart, r.fileSizes = change.Restart, config.fileSizes
	s.Log.Info("reloaded the configuration", "changed", strings.Join(change.Live, ", "))
	s.logBusSettings(config)
	if len(change.Restart) > 0 {
		s.Log.Warn("these settings take effect only after a restart", "settings", strings.Join(change.Restart, ", "))
	}
	return nil
}

// awaitsContent reports whether a file has been emptied so recently that its writer may still be running.
func (r *reloader) awaitsContent(config *serverConfig) bool {
	for path, size := range config.fileSizes {
		if size == 0 && r.fileSizes[path] > 0 {
			return time.Since(r.seenAt) < emptyFileGrace
		}
	}
	return false
}

// applyChange sends the settings first. They change together or not at all, and only they can still fail.
func (s *supervisor) applyChange(ctx context.Context, change Change) error {
	perCommand := max(len(change.values), 2)
	if strings.HasPrefix(s.data.lastInfo["redis_version"], "6.") {
		perCommand = 2 // it accepts only one name and value
	}
	var commands [][]string
	for values := range slices.Chunk(s.withoutFenceSettings(change.values), perCommand) {
		commands = append(commands, slices.Concat([]string{"CONFIG", "SET"}, values))
	}
	for _, command := range append(commands, change.users...) {
		_, err := s.command(ctx, command...)
		if survey.Code(err) == "ERR" {
			return errors.New(withoutArguments(err))
		}
		if err != nil {
			s.logReloadFailure(fmt.Errorf("cannot send the change to the server; retrying: %w", err))
			return errPostponed
		}
	}
	return nil
}

// withoutArguments shortens the error about an unknown command, which would repeat a password.
func withoutArguments(err error) string {
	cause, _, _ := strings.Cut(err.Error(), ", with args")
	return cause
}
