package serverd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/filewatch"
	"gosentinel/internal/survey"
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

// reloader is the state of followFiles.
type reloader struct {
	polledAt     time.Time
	certificates filewatch.Watcher
	pending      map[string]*reload // by subject
	applied      *Settings
	// seen and processed are the configuration's text at the last poll and at the last reload.
	seen, processed string
	status          ConfigStatus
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
		r.seen = config.text()
	}
	switch {
	case r.seen == r.processed:
		return
	case r.seen != previous:
		return // an editor may still be writing
	case !s.data.loaded || s.data.notDurable != "":
		return // the start is still changing settings itself
	}
	if err == nil {
		err = s.reloadConfig(ctx, config)
	}
	if errors.Is(err, errUnavailable) {
		return
	}
	r.processed, r.status.Rejected = r.seen, ""
	if err != nil {
		r.status.Rejected = s.withoutPasswords(err)
		s.Log.Error("cannot reload the configuration; keeping the previous one. Correct it before the next restart", "error", r.status.Rejected)
	}
}

// errUnavailable means that the server may accept the same change later.
var errUnavailable = errors.New("the server is unavailable")

func (s *supervisor) reloadConfig(ctx context.Context, config *serverConfig) error {
	r := &s.reloader
	_, err := config.address()
	if err == nil {
		err = s.addPasswords(config)
	}
	if err != nil {
		return err
	}
	config.grantDisabledDefault()
	edited := config.settings()
	change, err := edited.ChangeFrom(ctx, r.applied, nil)
	if err == nil {
		err = s.applyChange(ctx, change)
	}
	if err != nil {
		return err
	}
	for _, name := range change.Live {
		r.applied.lines[name] = edited.lines[name]
		delete(s.config.values, name)
		if config.values[name] != nil {
			s.config.values[name] = config.values[name]
		}
	}
	r.status.Restart = change.Restart
	s.Log.Info("reloaded the configuration", "changed", strings.Join(change.Live, ", "))
	if len(change.Restart) > 0 {
		s.Log.Warn("these settings take effect only after a restart", "settings", strings.Join(change.Restart, ", "))
	}
	return nil
}

// applyChange sends the settings first. They change together or not at all, and only they can still fail.
func (s *supervisor) applyChange(ctx context.Context, change Change) error {
	perCommand := max(len(change.values), 2)
	if strings.HasPrefix(s.data.lastInfo["redis_version"], "6.") {
		perCommand = 2 // it accepts only one name and value
	}
	var commands [][]string
	for values := range slices.Chunk(change.values, perCommand) {
		commands = append(commands, slices.Concat([]string{"CONFIG", "SET"}, values))
	}
	for _, command := range append(commands, change.users...) {
		_, err := s.command(ctx, command...)
		if survey.Code(err) == "ERR" {
			return errors.New(withoutArguments(err))
		}
		if err != nil {
			return errUnavailable
		}
	}
	return nil
}

// withoutArguments shortens the error about an unknown command, which would repeat a password.
func withoutArguments(err error) string {
	cause, _, _ := strings.Cut(err.Error(), ", with args")
	return cause
}
