package daemon

import (
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"gosentinel/conf"
	"gosentinel/internal/daemon/launcher"
	"gosentinel/internal/daemon/process"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/sys/strerror"
	"gosentinel/internal/wire/acl"
)

// CheckConfig says what a start with a config file would refuse, all of it, and what it
// would take with a warning or better not be given. The file "" is text, as standard input
// has it; options are those of the command line. Nothing on this host is changed or created.
//
// Rule: O-75.
func CheckConfig(file string, text []byte, options ...string) *conf.Report {
	r, _ := CheckConfigFiles(file, text, options...)
	return r
}

// CheckConfigFiles is CheckConfig that also returns the files and directories that startup needs.
func CheckConfigFiles(file string, text []byte, options ...string) (*conf.Report, []FileUse) {
	in := conf.Input{Stdin: text, Args: conf.ParseArgs(options)}
	in.Args.Stdin = file == ""
	if file != "" {
		in.File = absolutePath(osHost{}.Getwd(), file)
	}
	host := &lookHost{dir: osHost{}.Getwd()}
	if isDir(in.File) {
		r := conf.NewReport("")
		r.Reject(&conf.FatalError{Message: (&conf.OpenError{Path: in.File, Err: strerror.Plain(unix.EISDIR)}).Error()})
		return r, nil
	}
	r := conf.Check(host, conf.Checks{Command: isCommand}, in)
	for _, wrong := range launcher.Check(withAbsolutePaths(r.Config, host)) {
		r.Reject(wrong)
	}
	if !r.Failed() { // otherwise only the valid lines are known, which would give false errors
		checkStartup(r, host)
		reviewProxyPasswords(r, host)
	}
	host.useSettings(r.Config)
	return r, host.uses
}

// checkStartup repeats the steps of startup that follow the parsing and change nothing.
func checkStartup(r *conf.Report, host *lookHost) {
	set := &r.Config.Settings
	if !process.ValidLocale(set.LocaleCollate) {
		failsAtStartup(r, "locale-collate: invalid locale name")
	}
	if set.UnixSocket == "" && (len(set.Bind) == 0 || set.Port == 0 && set.TLS.Port == 0) {
		failsAtStartup(r, "the Sentinel would not listen anywhere; set port, tls-port or unixsocket")
	}
	if set.Port != 0 && set.Port == set.TLS.Port {
		failsAtStartup(r, "port and tls-port must differ; use `port 0` to accept only TLS")
	}
	for _, f := range [][2]string{{"unixsocket", set.UnixSocket}, {"state-config-file", r.Config.State.StateFile}} {
		dir := filepath.Dir(host.path(f[1]))
		if f[1] != "" && unix.Access(dir, unix.F_OK) == unix.ENOENT {
			// A service manager often creates it just before the start.
			r.Problems = append(r.Problems, conf.Problem{Severity: conf.IsWarning, Code: "missing-directory",
				Message: f[0] + ": the directory " + dir + " does not exist; startup fails unless it is created first"})
		}
	}
	checkUsers(r, host)
	checkTLS(r, host)
}

func failsAtStartup(r *conf.Report, message string) {
	r.Problems = append(r.Problems, conf.Problem{Severity: conf.IsError, Code: "startup", Message: message})
}

// denied warns about a file that this user cannot read, which the Sentinel's user may be able to.
func denied(r *conf.Report, paths ...string) bool {
	for _, path := range paths {
		if path != "" && unix.Access(path, unix.R_OK) == unix.EACCES {
			r.Problems = append(r.Problems, conf.Problem{Severity: conf.IsWarning, Code: "not-checked",
				Message: "cannot read " + path + ": permission denied", Hint: "run check-config as the user that runs the Sentinel"})
			return true
		}
	}
	return false
}

func checkUsers(r *conf.Report, host *lookHost) {
	aclFile := host.path(r.Config.Settings.ACLFile)
	if denied(r, aclFile) {
		return
	}
	var users *acl.Users
	quiet := slog.New(slog.DiscardHandler)
	table, err := commandTable(r.Config.Settings.Renames)
	if err == nil {
		users, err = loadUsers(r.Config, aclFile, table, quiet)
	}
	if err != nil {
		r.Reject(&conf.FatalError{Message: err.Error()})
	} else {
		applyPasswordFiles(users, r.Config.State.SecretFiles, quiet)
		reviewFileUsers(r, users)
		if warning := openWarning(r.Config, users); warning != "" {
			r.Problems = append(r.Problems, conf.Problem{Severity: conf.IsWarning, Code: "open-default-user", Message: warning})
		} else if u := users.User(acl.DefaultUser); aclFile != "" && u.Enabled() && u.NoPass() {
			r.ReviewOpenACL()
		}
	}
	if text, err := readlimit.File(aclFile, acl.MaxFileSize); err == nil {
		r.SetACLFile(aclFile, string(text))
	}
}

// reviewFileUsers warns about password files for users that do not exist, as after a typo in the name.
func reviewFileUsers(r *conf.Report, users *acl.Users) {
	for _, f := range r.Config.State.SecretFiles {
		if name, _ := fileUser(f); name != "" && users.User(name) == nil {
			r.Problems = append(r.Problems, conf.Problem{Severity: conf.IsWarning, Code: "unknown-user", Message: unknownFileUser(f)})
		}
	}
}

// checkTLS loads the certificates of the Sentinel and of its proxies.
func checkTLS(r *conf.Report, host *lookHost) {
	set := *r.Config.Settings.TLS.WithPassphrases(r.Config.State.SecretFiles)
	var paths []string
	for _, path := range []*string{&set.CertFile, &set.KeyFile, &set.AltCertFile, &set.AltKeyFile, &set.ClientCertFile, &set.ClientKeyFile, &set.CACertFile, &set.CACertDir} {
		*path = host.path(*path)
		paths = append(paths, *path)
	}
	if set.Port != 0 || set.Replication || set.Cluster {
		if denied(r, paths...) {
			return
		}
		if _, err := newTLSKeys(set); err != nil {
			failsAtStartup(r, err.Error())
			return
		}
	}
	cfg := withAbsolutePaths(r.Config, host)
	cfg.Settings.TLS = set
	for _, line := range cfg.Proxies {
		if hasPath(line) && denied(r, line.Words[2]) {
			return
		}
	}
	if _, err := launcher.New(cfg); err != nil {
		// The error quotes the first line of each proxy, which is not the line at fault.
		message := err.Error()
		for _, line := range cfg.Proxies {
			message = strings.ReplaceAll(message, ": '"+conf.Redact(line.Text)+"'", "")
		}
		for text := range strings.SplitSeq(message, "\n") {
			failsAtStartup(r, text)
		}
	}
}

// withAbsolutePaths returns a copy of cfg whose proxy lines do not depend on `dir`, which
// startup changes to and a check does not.
func withAbsolutePaths(cfg *conf.Config, host *lookHost) *conf.Config {
	out := *cfg
	out.Proxies = slices.Clone(cfg.Proxies)
	for i, line := range out.Proxies {
		if hasPath(line) {
			out.Proxies[i].Words = []string{line.Words[0], line.Words[1], host.path(line.Words[2])}
		}
	}
	return &out
}

func hasPath(line conf.ProxyLine) bool {
	if len(line.Words) != 3 {
		return false
	}
	name := strings.ToLower(line.Words[1])
	return strings.HasSuffix(name, "-file") || strings.HasSuffix(name, "-dir")
}

// lookHost is the real host for a read-only check of a configuration. `dir` changes only how it
// resolves paths, and it creates and repairs no file.
type lookHost struct {
	osHost
	dir  string
	uses []FileUse // what the configuration has needed so far
}

func (h *lookHost) path(name string) string {
	if name == "" || strings.HasPrefix(name, "/") {
		return name
	}
	return filepath.Join(h.dir, name)
}

// ReadFile reads a file as a start would.
func (h *lookHost) ReadFile(name string) ([]byte, error) {
	h.use(name, NeedRead)
	return h.osHost.ReadFile(h.path(name))
}

// ReadState reads the state file as it is.
func (h *lookHost) ReadState(name string) ([]byte, error) { return h.ReadFile(name) }

// Glob lists the files that match a pattern.
func (h *lookHost) Glob(pattern string) []string {
	h.useGlob(pattern)
	return h.osHost.Glob(h.path(pattern))
}

// Executable asks access(2).
func (h *lookHost) Executable(name string) bool {
	h.use(name, NeedExecute)
	return h.osHost.Executable(h.path(name))
}

// Getwd is where `dir` has led.
func (h *lookHost) Getwd() string { return h.dir }

// Chdir notes a directory that the process could go to.
func (h *lookHost) Chdir(dir string) error {
	h.use(dir, NeedExecute)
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
	h.use(name, NeedWrite)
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
