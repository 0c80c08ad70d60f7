package serverd

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/data/trial"
	"gosentinel/internal/rules/membership"
)

// This file cleans up after a server that has crashed.
//
// Rule: M-19.

// temporaryFile matches the unfinished snapshots and rewrites of a server, with the ID of the process.
var temporaryFile = regexp.MustCompile(`^temp-(?:rewriteaof-(?:bg-)?|\d+\.)?(\d+)\.(?:rdb|aof)$`)

// removeTemporaryFiles runs before the server starts. No server loads these files, and each can be as
// large as the data.
func (s *supervisor) removeTemporaryFiles() {
	dir := filepath.Dir(s.data.files.snapshot)
	entries, _ := os.ReadDir(dir) // the server reports an unusable directory
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		match := temporaryFile.FindStringSubmatch(entry.Name())
		isData := path == s.data.files.snapshot || path == s.data.files.single
		if match == nil || isData || mayWriteIn(dir, match[1]) {
			continue
		}
		err := os.Remove(path)
		if err == nil {
			s.Log.Info("removed a temporary file of a process that has ended", "file", path)
		}
	}
}

// mayWriteIn reports whether a process may be another server that shares the directory. After a reboot,
// and in a container, the ID can belong to an unrelated process or to a thread of this one.
func mayWriteIn(dir, pid string) bool {
	id, err := strconv.Atoi(pid)
	if err != nil || errors.Is(syscall.Kill(id, 0), syscall.ESRCH) {
		return false
	}
	if runtime.GOOS != "linux" {
		return true
	}
	_, err = os.Stat("/proc/self/task/" + pid)
	if err == nil {
		return false
	}
	theirs, err := os.Stat("/proc/" + pid + "/cwd")
	if err != nil {
		return !errors.Is(err, os.ErrNotExist) // a zombie has no directory
	}
	ours, err := os.Stat(dir)
	return err != nil || os.SameFile(ours, theirs)
}

// ownDataFiles returns the files that the server can load, in the order in which to move them away. The
// snapshot goes first. Left alone, it would be loaded instead of the append-only files.
func (s *supervisor) ownDataFiles() (paths []string) {
	files := s.data.files
	if stampOf(files.snapshot).exists() {
		paths = append(paths, files.snapshot)
	}
	if s.config.persistence() != membership.AppendOnlyFile {
		return paths // any append-only files may belong to another server
	}
	return append(paths, files.appendOnlyPaths()...)
}

// appendOnlyPaths lists the manifest before its parts, so that an interrupted move leaves nothing to load.
func (f dataFiles) appendOnlyPaths() []string {
	paths := []string{f.single, f.manifest}
	parts, _ := f.appendOnly() // chooseData reports an unreadable directory
	for _, part := range parts {
		path := filepath.Join(filepath.Dir(f.manifest), part.Name)
		if !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	return slices.DeleteFunc(paths, func(path string) bool { return !stampOf(path).exists() })
}

// relative returns the name of a data file within the server's directory.
func (f dataFiles) relative(path string) string {
	name, _ := filepath.Rel(filepath.Dir(f.snapshot), path) // both derive from dir
	return name
}

// setAside moves data files to a new directory with the same layout. It moves no directory, because
// servers can share one.
func (f dataFiles) setAside(label string, paths []string) (dir string, err error) {
	dir, err = os.MkdirTemp(filepath.Dir(f.snapshot), label+"-"+time.Now().UTC().Format("20060102T150405Z")+"-")
	if err != nil {
		return "", err
	}
	for _, path := range paths {
		target := filepath.Join(dir, f.relative(path))
		parent := filepath.Dir(target)
		err = errors.Join(os.MkdirAll(parent, 0o700), syncName(parent), syncName(dir))
		if err != nil {
			return "", err
		}
		err = renameDurably(path, target)
		if err != nil {
			return "", err
		}
	}
	return dir, nil
}

func (f dataFiles) isSnapshot(path string) bool {
	return path == f.snapshot || strings.HasSuffix(path, ".rdb")
}

// loadedFiles returns the files that the server loads, without their manifest: Valkey 9.1's checker
// rejects every manifest that names a snapshot.
func (s *supervisor) loadedFiles() []string {
	files := s.data.files
	appendOnly, _ := files.appendOnly()
	if s.config.persistence() != membership.AppendOnlyFile || len(appendOnly) == 0 {
		return []string{files.snapshot}
	}
	return slices.DeleteFunc(files.appendOnlyPaths(), func(path string) bool { return path == files.manifest })
}

// damagedFile returns a file that the server was loading and that its own checker rejects, or "".
func (s *supervisor) damagedFile(ctx context.Context) string {
	for _, path := range s.loadedFiles() {
		_, err := readHeader(path)
		if err != nil {
			continue // a checker also rejects an intact file that it may not read
		}
		checker := "redis-check-aof"
		if s.data.files.isSnapshot(path) {
			checker = "redis-check-rdb"
		}
		_, rejected := s.runChecker(ctx, checker, path)
		if rejected {
			return path
		}
	}
	return ""
}

var (
	// newerHeader matches the formats after that of Redis 6.2, which every supported server reads.
	// VCS begins a snapshot that Valkey has compressed as a whole.
	newerHeader = regexp.MustCompile(`^(REDIS(00[1-9]\d|0[1-9]\d\d|[1-9]\d{3})|VALKEY\d{3})$|^VCS`)
	// unsupportedFormat matches what the checkers print about such a header if their server cannot load it.
	unsupportedFormat = regexp.MustCompile(`Can't handle RDB format|Wrong signature|unsupported RDB stream envelope|(Foreign|Future) RDB version`)
)

// newerFile returns a file in a format that the server does not support, or "".
func (s *supervisor) newerFile(ctx context.Context) string {
	paths := s.loadedFiles()
	if s.data.notDurable != "" {
		paths = []string{s.data.files.snapshot}
	}
	for _, path := range paths {
		header, err := readHeader(path)
		if err != nil || !newerHeader.Match(header) {
			continue
		}
		output, _ := s.runChecker(ctx, "redis-check-rdb", path)
		if unsupportedFormat.MatchString(output) {
			return path
		}
	}
	return ""
}

func readHeader(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, int64(len("REDIS0009"))))
}

func (s *supervisor) runChecker(ctx context.Context, checker, path string) (output string, rejected bool) {
	output, err := trial.Server{Program: s.config.program}.Check(ctx, checker, path)
	// A wrapper script loses the name, and the server then rejects the file as a configuration.
	ranAsServer := strings.Contains(output, "CONFIG FILE ERROR")
	var exit *exec.ExitError
	return output, errors.As(err, &exit) && !ranAsServer
}

// modifiedAt returns the zero Time if the file does not exist.
func modifiedAt(path string) time.Time {
	info, err := os.Stat(path)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}
