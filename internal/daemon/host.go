package daemon

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"gosentinel/conf"
	"gosentinel/internal/daemon/logging"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/sys/safefile"
	"gosentinel/internal/sys/strerror"
)

// osHost is the real world for conf.Load. The zero osHost has read no config
// file yet.
type osHost struct {
	log *slog.Logger
	// trusted is the owner of the main config file. That user's files in a world-writable directory
	// may be read and written like this process's own.
	trusted safefile.Owners
}

// ReadFile reads a file; a directory reads as empty.
//
// Rule: C-28.
func (osHost) ReadFile(name string) ([]byte, error) {
	data, err := readlimit.File(name, conf.MaxSize)
	if err != nil && isDir(name) {
		return nil, nil
	}
	return data, strerror.Plain(readlimit.Reason(err))
}

// ReadState reads the state file, after repairing what a crash left half written. The file's name is
// predictable before it exists, so its owner matters.
//
// Rule.
func (h osHost) ReadState(name string) ([]byte, error) {
	if err := safefile.Recover(name, h.trusted, h.log); err != nil {
		return nil, strerror.Plain(err)
	}
	data, err := safefile.OSDisk{Trusted: h.trusted}.ReadFile(name)
	return data, strerror.Plain(err)
}

// Glob lists the files that match pattern, sorted by bytes.
//
// Rule: C-26.
func (osHost) Glob(pattern string) []string {
	names, err := filepath.Glob(pattern)
	if err != nil {
		return nil
	}
	sort.Strings(names)
	return names
}

// Chdir changes the directory of the process.
func (osHost) Chdir(dir string) error { return strerror.Plain(os.Chdir(dir)) }

// Getwd is the directory of the process, or "." if it is gone.
func (osHost) Getwd() string {
	dir, err := syscall.Getwd()
	if err != nil {
		return "."
	}
	return dir
}

// Executable asks access(2).
func (osHost) Executable(name string) bool { return unix.Access(name, unix.X_OK) == nil }

// TryLog creates a log file, as a log line would.
//
// Rule: C-24.
func (h osHost) TryLog(name string) error {
	f, err := logging.OpenFile(name, h.trusted)
	if safefile.IsUntrusted(err) {
		return fmt.Errorf("%s is not trusted: %w", name, err)
	}
	if err != nil {
		return strerror.Plain(err)
	}
	return f.Close()
}

func isDir(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

// absolutePath makes the path of the config file absolute against dir: leading
// `../` are folded, nothing else is changed.
//
// Rule: C-34.
func absolutePath(dir, path string) string {
	if strings.HasPrefix(path, "/") {
		return path
	}
	for strings.HasPrefix(path, "../") {
		path = path[len("../"):]
		dir = dir[:strings.LastIndexByte(dir, '/')+1]
		dir = strings.TrimSuffix(dir, "/")
	}
	return strings.TrimSuffix(dir, "/") + "/" + path
}
