package transfer

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"gosentinel/internal/data/trial"
	"gosentinel/internal/sys/safefile"
	"gosentinel/replication"
)

// A temporary server runs the service's program in the service's environment. The login's PATH may lack
// that program, and its locale may not exist on this host.
//
// Rule: M-41.

// trialServer runs as the server's user, because the server has named the program.
func (l *localServer) trialServer(dir string) trial.Server {
	s := trial.Server{
		Program: l.program(), Name: filepath.Base(l.info["executable"]), Env: l.environment(),
		Dir: dir, Failure: fmt.Sprint(replication.VersionOf(l.info), " cannot load the file"),
	}
	if os.Geteuid() == 0 && l.uid != 0 {
		s.User = &syscall.Credential{Uid: uint32(l.uid), Gid: uint32(l.gid)}
		// The kernel lets only a process with the server's own group run its program from /proc.
		if process, err := os.Stat(l.processDir()); err == nil {
			s.User.Gid = process.Sys().(*syscall.Stat_t).Gid
		}
	}
	return s
}

// processDir returns the server's directory in /proc, or "". In another PID namespace, its number
// belongs to another process, which has another working directory.
func (l *localServer) processDir() string {
	dir := "/proc/" + strconv.FormatInt(l.info.Number("process_id"), 10)
	working, workingErr := os.Stat(dir + "/cwd")
	data, err := os.Stat(l.config["dir"])
	if workingErr != nil || err != nil || !os.SameFile(working, data) {
		return ""
	}
	return dir
}

// program prefers the kernel's path, because a server that was found on the PATH reports a wrong directory.
func (l *localServer) program() string {
	reported := l.info["executable"]
	candidates := []string{reported}
	if dir := l.processDir(); dir != "" {
		running, _ := os.Readlink(dir + "/exe")
		// After a package upgrade the path has a newer server, whose files and payloads the running one rejects.
		if strings.HasSuffix(running, " (deleted)") {
			return dir + "/exe"
		}
		candidates = []string{running, reported}
	}
	for _, path := range candidates {
		if sizeOf(path) > 0 {
			return path
		}
	}
	return filepath.Base(reported)
}

// environment reads that of the supervisor, because a server overwrites its own with its process title.
// Without one, it returns the login's with the default locale and temporary directory.
func (l *localServer) environment() []string {
	if dir := l.processDir(); dir != "" {
		pid, _ := numberAfter(dir+"/status", "PPid:")
		parent := "/proc/" + strconv.FormatInt(pid, 10)
		owner, _ := safefile.OwnerOf(parent)
		text, _ := os.ReadFile(parent + "/environ")
		// Another user's variables must not reach a process of the server's user.
		if int(owner) == l.uid && len(text) > 0 {
			return strings.FieldsFunc(string(text), func(r rune) bool { return r == 0 })
		}
	}
	return append(slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "TMPDIR=") }), "LC_ALL=C")
}
