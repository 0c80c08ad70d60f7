package rollout

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"gosentinel/internal/bootstrap"
	"gosentinel/internal/hostplan"
	"gosentinel/internal/serverd"
)

// check validates the new files with the host's own programs, and returns what installing them takes.
//
// Rule: M-52.
func (h *host) check(ctx context.Context, state hostplan.State) (plan, error) {
	next, edited, err := h.current.Merge(h.Files)
	if err != nil {
		return plan{}, err
	}
	p := plan{IsNew: len(h.current) == 0, Writes: len(h.current.Changed(next)) > 0, Changes: h.current.Describe(next), Edited: edited}
	// A host that has missed a rotation is not ready, and must be able to catch up.
	reason := h.current.Incompatibility(next)
	if reason != "" && state.Ready {
		return p, errors.New(reason)
	}
	change, err := h.checkFiles(ctx, next)
	if err != nil {
		return p, err
	}
	status, err := h.configStatus()
	cannotReload := err != nil && len(change.Live) > 0 // a supervisor of 0.3.0, or one that keeps exiting
	p.Settings = slices.Compact(slices.Sorted(slices.Values(append(change.Restart, status.Restart...))))
	needed, unfinished := h.current.Restarts(next), h.unfinished()
	needed.Server = needed.Server || len(p.Settings) > 0 || cannotReload
	p.Restarts.Server = state.ServerRuns && (needed.Server || unfinished.Server || h.RestartAll)
	p.Restarts.Sentinel = state.SentinelRuns && (needed.Sentinel || unfinished.Sentinel || h.RestartAll)
	return p, nil
}

// checkFiles works on a copy whose paths point into that copy.
func (h *host) checkFiles(ctx context.Context, next hostplan.Files) (serverd.Change, error) {
	copied := filepath.Join(h.work, "check")
	defer h.root.RemoveAll(copied)
	dir := filepath.Join(bootstrap.ConfigRoot, copied)
	relocate := strings.NewReplacer(h.dir+"/", dir+"/", path.Join(bootstrap.StateRoot, h.Group), dir)
	read := func(files hostplan.Files) (*serverd.Settings, error) {
		relocated := hostplan.Files{}
		for name, text := range files {
			if path.Ext(name) == ".conf" {
				text = []byte(relocate.Replace(string(text)))
			}
			relocated[name] = text
		}
		err := h.stage(copied, relocated)
		if err != nil {
			return nil, err
		}
		return serverd.ReadSettings([]string{strings.Trim(option(files["server.env"], "SERVER="), `"'`), filepath.Join(dir, "server.conf")})
	}
	running, unusable := read(h.current)
	edited, err := read(next)
	if unusable != nil {
		running = edited // the supervisor, if there is one, reports what needs a restart
	}
	var change serverd.Change
	if err == nil {
		change, err = edited.ChangeFrom(ctx, running, &h.owner)
	}
	if err != nil {
		return change, errors.New("server.conf: " + strings.ReplaceAll(err.Error(), dir, h.dir))
	}
	return change, h.checkSentinel(dir)
}

// checkSentinel also refuses a mistyped setting, about which a start would only warn.
func (h *host) checkSentinel(dir string) error {
	output, runErr := h.gosentinel("check-config", filepath.Join(dir, "sentinel.conf"), "--output", "json")
	var problems []struct{ Severity, Code, Message, Hint string }
	err := json.Unmarshal(output, &problems)
	if err != nil {
		return fmt.Errorf("cannot check sentinel.conf: %w", errors.Join(runErr, err))
	}
	for _, p := range problems {
		if p.Severity == "error" || p.Code == "unknown-setting" {
			return errors.New("sentinel.conf: " + strings.ReplaceAll(strings.TrimSuffix(p.Message+"; "+p.Hint, "; "), dir, h.dir))
		}
	}
	return nil
}

// option returns the rest of the last line that has a prefix.
func option(text []byte, prefix string) (value string) {
	for _, line := range hostplan.Directives(text) {
		rest, found := strings.CutPrefix(line, prefix)
		if found {
			value = strings.TrimSpace(rest)
		}
	}
	return value
}
