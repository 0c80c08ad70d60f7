package daemon

import (
	"log/slog"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"gosentinel/conf"
	"gosentinel/internal/strerror"
	"gosentinel/internal/supervisor"
)

// CheckConfig says what a start with a config file would refuse, all of it, and what it
// would take with a warning or better not be given. The file "" is text, as standard input
// has it. Nothing on this host is changed or created.
//
// Rule: O-75.
func CheckConfig(file string, text []byte) *conf.Report {
	in := conf.Input{Stdin: text, Args: conf.Args{Stdin: file == ""}}
	if file != "" {
		in.File = absolutePath(osHost{}.Getwd(), file)
	}
	host := &lookHost{dir: osHost{}.Getwd()}
	r := conf.Check(host, conf.Checks{Command: isCommand}, in)
	for _, wrong := range supervisor.Check(r.Config) {
		r.Reject(wrong)
	}
	if r.Failed() {
		return r // of users and commands only the good lines are known
	}
	table, err := commandTable(r.Config.Settings.Renames)
	// An ACL file that is absent here may exist where the Sentinel runs.
	aclFile := host.path(r.Config.Settings.ACLFile)
	if err == nil && (aclFile == "" || unix.Access(aclFile, unix.R_OK) == nil) {
		_, err = loadUsers(r.Config, aclFile, table, slog.New(slog.DiscardHandler))
	}
	if err != nil {
		r.Reject(&conf.FatalError{Message: err.Error()})
	}
	return r
}

// lookHost is the real world for a look at a configuration: `dir` leads only itself
// elsewhere, and no file is made or mended.
type lookHost struct {
	osHost
	dir string
}

func (h *lookHost) path(name string) string {
	if name == "" || strings.HasPrefix(name, "/") {
		return name
	}
	return filepath.Join(h.dir, name)
}

// ReadFile reads a file as a start would.
func (h *lookHost) ReadFile(name string) ([]byte, error) { return h.osHost.ReadFile(h.path(name)) }

// ReadState reads the state file as it is.
func (h *lookHost) ReadState(name string) ([]byte, error) { return h.ReadFile(name) }

// Glob lists the files that match a pattern.
func (h *lookHost) Glob(pattern string) []string { return h.osHost.Glob(h.path(pattern)) }

// Executable asks access(2).
func (h *lookHost) Executable(name string) bool { return h.osHost.Executable(h.path(name)) }

// Getwd is where `dir` has led.
func (h *lookHost) Getwd() string { return h.dir }

// Chdir notes a directory that the process could go to.
func (h *lookHost) Chdir(dir string) error {
	to := h.path(dir)
	if err := unix.Access(to, unix.X_OK); err != nil {
		return strerror.Plain(err)
	}
	if !isDir(to) {
		return strerror.Plain(unix.ENOTDIR)
	}
	h.dir = to
	return nil
}

// TryLog tells whether a log file could be opened or made.
func (h *lookHost) TryLog(name string) error {
	to := h.path(name)
	err := unix.Access(to, unix.W_OK)
	if err == unix.ENOENT {
		err = unix.Access(filepath.Dir(to), unix.W_OK|unix.X_OK)
	}
	if err == nil && isDir(to) {
		err = unix.EISDIR
	}
	return strerror.Plain(err)
}
