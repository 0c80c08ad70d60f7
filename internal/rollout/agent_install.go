package rollout

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"gosentinel/internal/bootstrap"
	"gosentinel/internal/filewatch"
	"gosentinel/internal/hostplan"
	"gosentinel/internal/platform"
)

const (
	// spareDir has the new files before the exchange, and the previous ones after it.
	spareDir = "spare"
	// reloadTime covers the two polls after which a program reads a changed file, and one for its effect.
	reloadTime = 3 * filewatch.Interval
)

// install replaces the host's files atomically. If they do not work, it puts the previous ones back.
//
// Rule: M-52.
func (h *host) install(ctx context.Context, before hostplan.State) error {
	next, edited, err := h.current.Merge(h.Files)
	if len(edited) > 0 && !h.Overwrite {
		return errors.New("edited on the host since the check: " + strings.Join(edited, ", "))
	}
	spare := filepath.Join(h.work, spareDir)
	if err == nil {
		err = h.stage(spare, next)
	}
	if err == nil {
		err = h.setUnfinished(h.Restarts)
	}
	if err == nil {
		err = h.exchange()
	}
	if err != nil {
		return fmt.Errorf("%w. The host keeps its previous files", err)
	}
	previous := h.current
	h.current = next
	failure := h.activate(ctx, before)
	if failure != nil && len(previous) > 0 {
		h.current = previous
		err = h.exchange()
		if err == nil {
			err = h.activate(ctx, before)
		}
		if err != nil {
			return fmt.Errorf("%w. The rollback to the previous files has failed too: %w", failure, err)
		}
		failure = fmt.Errorf("%w. The host is back on its previous files", failure)
	}
	return errors.Join(failure, h.setUnfinished(hostplan.Restarts{}), h.root.RemoveAll(spare))
}

// stage writes a complete directory. Unchanged files are hard links, so they keep their modes and times.
func (h *host) stage(dir string, files hostplan.Files) error {
	err := errors.Join(h.root.RemoveAll(dir), h.root.Mkdir(dir, 0o700))
	if err != nil {
		return err
	}
	linked := hostplan.Files{}
	for name, text := range files {
		source, target := filepath.Join(h.Group, name), filepath.Join(dir, name)
		info, err := h.root.Lstat(source)
		if err != nil || !info.Mode().IsRegular() || !bytes.Equal(text, h.current[name]) {
			continue
		}
		err = errors.Join(h.root.MkdirAll(filepath.Dir(target), 0o700), h.root.Link(source, target))
		if err == nil {
			linked[name] = text
		}
	}
	err = bootstrap.WriteFiles(h.root, dir, linked, files)
	if err != nil {
		return err
	}
	return fs.WalkDir(h.root.FS(), dir, func(name string, _ fs.DirEntry, walkErr error) error {
		f, err := h.root.Open(name)
		if err != nil {
			return err
		}
		return errors.Join(walkErr, f.Chown(int(h.owner.Uid), int(h.owner.Gid)), f.Sync(), f.Close())
	})
}

func (h *host) exchange() error {
	top, err := h.root.Open(".")
	if err != nil {
		return err
	}
	defer top.Close()
	work, err := h.root.Open(h.work)
	if err != nil {
		return err
	}
	defer work.Close()
	err = h.root.MkdirAll(h.Group, 0o700)
	if err == nil {
		err = platform.Exchange(top, h.Group, work, spareDir)
	}
	if err != nil {
		return fmt.Errorf("cannot replace %s: %w", h.dir, err)
	}
	_ = top.Sync() // either set of files is complete after a power cut
	return nil
}

// An empty file records each restart that is due, because the next apply would see no difference.
const serverDue, sentinelDue = "restart-server", "restart-sentinel"

func (h *host) unfinished() hostplan.Restarts {
	_, serverErr := h.root.Stat(filepath.Join(h.work, serverDue))
	_, sentinelErr := h.root.Stat(filepath.Join(h.work, sentinelDue))
	return hostplan.Restarts{Server: serverErr == nil, Sentinel: sentinelErr == nil}
}

func (h *host) setUnfinished(due hostplan.Restarts) error {
	set := func(name string, isDue bool) error {
		if isDue {
			return h.root.WriteFile(filepath.Join(h.work, name), nil, 0o600)
		}
		return h.root.RemoveAll(filepath.Join(h.work, name))
	}
	return errors.Join(set(serverDue, due.Server), set(sentinelDue, due.Sentinel))
}

// activate makes the services use the current files. It does not wait for a host that was not ready,
// because that may need the other hosts first.
func (h *host) activate(ctx context.Context, before hostplan.State) error {
	reloadedAt := time.Now().Add(reloadTime)
	err := h.restart()
	if err != nil || !before.ServerReady {
		return err
	}
	exits := h.exits()
	return poll(ctx, h.Timeout, func() (string, error) {
		if h.exits() != exits {
			return "", fmt.Errorf("a service has exited; read journalctl -u 'gosentinel*@%s'", h.Group)
		}
		status, err := h.configStatus()
		switch {
		case time.Now().Before(reloadedAt):
			return "the files have not been reloaded", nil
		case err != nil: // it is starting, or is from 0.3.0
		case status.CheckedAt.Before(reloadedAt.Add(-filewatch.Interval)):
			return "the server has not accepted the files; read its journal", nil
		case status.Rejected != "":
			return "", errors.New("server.conf: " + status.Rejected)
		case len(status.Restart) > 0:
			return "", errors.New("these settings need a restart, so add --restart: " + strings.Join(status.Restart, ", "))
		}
		state, err := h.state()
		if state.ServerReady && !before.Ready {
			return "", err
		}
		return state.Problem, err
	})
}
