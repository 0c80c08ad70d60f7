package rollout

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/wire/syntax"
)

// This file checks the paths that the services use. The agent and its temporary server run outside
// the units' sandboxes, so a path that works for them can still fail for a service.
//
// Rule: M-63.

// realPath resolves the symbolic links in the part of an absolute path that exists.
func realPath(path string) string {
	resolved, err := filepath.EvalSymlinks(path)
	if err != nil && path != filepath.Dir(path) {
		return filepath.Join(realPath(filepath.Dir(path)), filepath.Base(path))
	}
	return resolved
}

// isBelow reports whether a path, or the target of its links, is in one of these directories.
func isBelow(path string, parents ...string) bool {
	return slices.ContainsFunc(parents, func(parent string) bool {
		return strings.HasPrefix(filepath.Clean(path)+"/", parent+"/") || strings.HasPrefix(realPath(path)+"/", realPath(parent)+"/")
	})
}

func (h *agent) temporaryDirs() []string { return []string{h.path("/tmp"), h.path("/var/tmp")} }

// sandbox is what a unit can access.
type sandbox struct {
	unit       string
	hidden     []string
	private    []string // these are empty at each start
	writable   []string
	isReadOnly bool // except for writable
}

// writableProperties has the unit settings that make paths writable, with the directory at which those start.
var writableProperties = map[string]string{
	"ReadWritePaths": "/", "BindPaths": "/", "StateDirectory": "/var/lib", "RuntimeDirectory": "/run", "LogsDirectory": "/var/log", "CacheDirectory": "/var/cache",
}

// sandboxOf queries systemd, because the operator's drop-ins can open a unit's sandbox.
func (h *agent) sandboxOf(unit string) sandbox {
	text, _ := h.systemctl("show " + unit) // state reports a systemctl that fails
	s := sandbox{unit: unit, writable: append(h.temporaryDirs(), h.path("/dev"))}
	for _, line := range strings.Split(text, "\n") {
		name, value, _ := strings.Cut(line, "=")
		switch {
		case line == "ProtectHome=yes":
			s.hidden = []string{h.path("/home"), h.path("/root"), h.path("/run/user")}
		case line == "PrivateTmp=yes":
			s.private = h.temporaryDirs()
		case line == "ProtectSystem=strict":
			s.isReadOnly = true
		case writableProperties[name] != "":
			for _, word := range strings.FieldsFunc(value, func(r rune) bool { return r == ' ' || r == ':' }) {
				s.writable = append(s.writable, h.path(writableProperties[name], strings.Trim(word, `-+"`)))
			}
		}
	}
	return s
}

func (s sandbox) check(path string, isWritten bool) error {
	problem := ""
	switch {
	case isBelow(path, s.hidden...):
		problem = "is in a home directory, which %s cannot access (ProtectHome); move it elsewhere"
	case !isWritten && isBelow(path, s.private...):
		problem = "is in a temporary directory, whose files %s cannot see (PrivateTmp); move it elsewhere"
	case isWritten && s.isReadOnly && !isBelow(path, s.writable...):
		problem = "is read-only for %s (ProtectSystem); remove the setting, or add the directory to ReadWritePaths in a drop-in"
	default:
		return nil
	}
	if realPath(path) != filepath.Clean(path) {
		path += ", which resolves to " + realPath(path) + ","
	}
	return errors.New(path + " " + fmt.Sprintf(problem, s.unit))
}

// checkPaths checks the server's program, and every absolute path in a new line of a configuration file.
func (h *agent) checkPaths(before, after setup) error {
	server, sentinel := h.sandboxOf(h.serverUnit()), h.sandboxOf(h.sentinelUnit())
	if filepath.IsAbs(after.storage().Dir) {
		server.writable = append(server.writable, after.storage().Dir) // dataAccess grants it
	}
	for _, name := range after.files.Names() {
		if filepath.Ext(name) != ".conf" || strings.HasPrefix(name, hostplan.ScriptsDir) {
			continue
		}
		s := server
		if name == "sentinel.conf" {
			s = sentinel
		}
		err := s.checkLines(hostplan.Directives(after.files[name]), hostplan.Directives(before.files[name]))
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	if after.server == nil {
		return nil
	}
	err := h.asService(after.files, func(program string) error { return server.check(program, false) })
	if err != nil {
		return fmt.Errorf("server.env: %w", err)
	}
	return nil
}

func (s sandbox) checkLines(lines, present []string) error {
	for _, line := range lines {
		words, _ := syntax.Words(line) // the programs have checked the syntax
		for k := 1; k < len(words); k++ {
			setting := strings.ToLower(words[k-1])
			path := words[k][strings.Index(words[k], "=/")+1:] // as in user-pass-file USER=PATH
			// A server runs without its pidfile.
			if !filepath.IsAbs(path) || setting == "pidfile" || slices.Contains(present, line) {
				continue
			}
			err := s.check(path, slices.Contains([]string{"dir", "logfile", "unixsocket", "state-config-file"}, setting))
			if err != nil {
				return fmt.Errorf("%s %w", words[0], err)
			}
		}
	}
	return nil
}

// checkDataDir creates no directory, because a missing one is often a typo or a disk that is not mounted.
func (h *agent) checkDataDir(before, after setup) error {
	dir := after.storage().Dir
	if after.server == nil || dir == before.storage().Dir || dir == after.ownData {
		return nil
	}
	switch {
	case !filepath.IsAbs(dir):
		return errors.New("server.conf: dir must be an absolute path")
	case isBelow(dir, h.temporaryDirs()...):
		return fmt.Errorf("server.conf: dir %s is a temporary directory, which systemd erases when the service stops", dir)
	case (isBelow(dir, h.path(bootstrap.DataRoot)) && !isBelow(dir, after.ownData)) || h.isGrantedElsewhere(dir):
		return fmt.Errorf("server.conf: dir %s belongs to another group", dir)
	}
	access := exec.Command("test", "-d", dir, "-a", "-w", dir)
	access.SysProcAttr = &syscall.SysProcAttr{Credential: &h.owner}
	err := access.Run()
	if err != nil {
		return fmt.Errorf("server.conf: the user %s cannot write to dir %s; mount its disk, and run on the host: sudo install -d -m 700 -o %[1]s -g %[1]s %[3]s",
			serviceUser, dir, syntax.ShellWord(dir))
	}
	return nil
}

// isGrantedElsewhere reports whether the drop-in of another group's server names the same directory.
func (h *agent) isGrantedElsewhere(dir string) bool {
	paths, _ := filepath.Glob(h.path(unitDir, "*", dataDropIn)) // the pattern is valid
	return slices.ContainsFunc(paths, func(path string) bool {
		text, _ := os.ReadFile(path)
		_, quoted, _ := strings.Cut(string(text), "ReadWritePaths=")
		granted, err := strconv.Unquote(strings.TrimSpace(strings.ReplaceAll(quoted, "%%", "%")))
		return err == nil && realPath(granted) == realPath(dir) && !strings.Contains(path, "@"+h.Group+".")
	})
}
