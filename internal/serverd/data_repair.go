package serverd

import (
	"context"
	"errors"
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

	"gosentinel/internal/membership"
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

// existing returns the data files and directories in the order in which to move them away. The snapshot
// goes first. Left alone, it would be loaded instead of the append-only files.
func (f dataFiles) existing() []string {
	return slices.DeleteFunc([]string{f.snapshot, f.single, filepath.Dir(f.manifest)}, func(path string) bool {
		_, err := os.Lstat(path)
		return err != nil
	})
}

// setAside moves the data to a new directory, so that the server starts empty and rejoins with a full sync.
func (f dataFiles) setAside() (dir string, err error) {
	dir, err = os.MkdirTemp(filepath.Dir(f.snapshot), "damaged-"+time.Now().UTC().Format("20060102T150405Z")+"-")
	if err != nil {
		return "", err
	}
	for _, path := range f.existing() {
		err = renameDurably(path, filepath.Join(dir, filepath.Base(path)))
		if err != nil {
			return "", err
		}
	}
	return dir, nil
}

func (f dataFiles) isSnapshot(path string) bool {
	return path == f.snapshot || strings.HasSuffix(path, ".rdb")
}

// damagedFile returns a file that the server was loading and that its own checker rejects, or "".
func (s *supervisor) damagedFile(ctx context.Context) string {
	files := s.data.files
	loading := []string{files.snapshot}
	appendOnly, _ := files.appendOnly()
	if s.config.persistence() == membership.AppendOnlyFile && len(appendOnly) > 0 {
		loading = []string{files.single}
		// Each part is checked alone, because Valkey 9.1 rejects every manifest that names a snapshot.
		for _, part := range appendOnly {
			loading = append(loading, filepath.Join(filepath.Dir(files.manifest), part.Name))
		}
	}
	for _, path := range loading {
		if path != files.manifest && stampOf(path).exists() && s.checkerRejects(ctx, path) {
			return path
		}
	}
	return ""
}

func (s *supervisor) checkerRejects(ctx context.Context, path string) bool {
	// The server's program is a checker when it runs under that name.
	check := exec.CommandContext(ctx, s.config.program, path)
	check.Args[0] = "redis-check-aof"
	if s.data.files.isSnapshot(path) {
		check.Args[0] = "redis-check-rdb"
	}
	output, err := check.CombinedOutput()
	// A wrapper script loses the name, and the server then rejects the file as a configuration.
	ranAsServer := strings.Contains(string(output), "CONFIG FILE ERROR")
	var rejected *exec.ExitError
	return errors.As(err, &rejected) && !ranAsServer
}

// modifiedAt returns the zero Time if the file does not exist.
func modifiedAt(path string) time.Time {
	info, err := os.Stat(path)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}
