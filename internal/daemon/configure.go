package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"gosentinel/conf"
	"gosentinel/internal/daemon/launcher"
	"gosentinel/internal/daemon/logging"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/sys/safefile"
	"gosentinel/internal/sys/strerror"
	"gosentinel/internal/wire/command"
)

// configure reads the configuration, turns the log to where it says and checks
// that there is a file to save to.
//
// Rule: C-34 to C-49.
func (s *startup) configure() error {
	in := conf.Input{Args: conf.ParseArgs(s.args[min(1, len(s.args)):])}
	if in.Args.HasFile {
		in.File = absolutePath(s.dir, in.Args.File)
		if isDir(in.File) {
			return &conf.OpenError{Path: in.File, Err: strerror.Plain(syscall.EISDIR)}
		}
	}
	host := osHost{log: s.log}
	if uid, ok := safefile.OwnerOf(in.File); ok {
		host.trusted = safefile.Owners{uid}
	}
	s.trusted = host.trusted
	s.sink.SetTrusted(host.trusted)
	if in.File != "" {
		if err := safefile.Recover(in.File, host.trusted, s.log); err != nil {
			return &conf.OpenError{Path: in.File, Err: strerror.Plain(err)}
		}
	}
	if in.Args.Stdin {
		if err := s.readStdin(); err != nil {
			return err
		}
		in.Stdin = s.stdin
	}
	s.input = in
	if err := s.load(host, in); err != nil {
		return err
	}
	var err error
	if s.proxies, err = launcher.New(s.conf); err != nil {
		return err
	}
	return s.checkFile()
}

// readStdin reads the configuration on standard input: all of it, as the
// original does.
func (s *startup) readStdin() error {
	r := s.std.In
	if s.from.Daemon {
		r = s.from.Stdin
	}
	if r == nil {
		s.stdin = []byte{}
		return nil
	}
	data, err := readlimit.Stream(r, conf.MaxSize)
	if err != nil {
		return abort{"Fatal error, can't read config from stdin: " + strerror.Text(err)}
	}
	s.stdin = data
	return nil
}

// load reads the configuration and logs what that had to say. The child of
// daemonize says nothing: its parent has.
func (s *startup) load(host osHost, in conf.Input) error {
	checks := conf.Checks{Command: isCommand}
	cfg, err := conf.Load(host, checks, in)
	s.conf, s.set = cfg, &cfg.Settings
	s.sink.SetLevel(cfg.Settings.LogLevel)
	s.sink.SetFile(cfg.Settings.LogFile)
	s.sink.SetFormat(logging.FormatOf(cfg))
	if cfg.Settings.SyslogEnabled {
		// Log under the program's name until the configured log is opened.
		s.sink.SetSyslog(logging.NewSyslog(filepath.Base(s.args[0]), "user", 0))
	}
	if s.from.Daemon && err == nil {
		return nil
	}
	for _, line := range cfg.Log {
		if line.Ours && err != nil {
			continue
		}
		s.log.Log(context.Background(), logging.LevelOfMark(line.Level), line.Text)
	}
	return err
}

// isCommand tells whether rename-command may name this command.
func isCommand(name string) bool {
	return !errors.Is(command.NewTable().Rename(name, ""), command.ErrNoSuchCommand)
}

// checkFile makes sure that state can be saved.
//
// Rule: C-45, C-46, R-23.
func (s *startup) checkFile() error {
	path := s.conf.File
	if path == "" {
		return abort{"Sentinel needs config file on disk to save state. Exiting..."}
	}
	if s.conf.State.StateFile != "" {
		path = s.absolute(s.conf.State.StateFile)
	}
	err := unix.Access(path, unix.W_OK)
	if err == nil || s.conf.State.StateFile != "" && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return abort{fmt.Sprintf("Sentinel config file %s is not writable: %s. Exiting...", path, strerror.Text(err))}
}

// needsConfigOwner reports whether the log or PID file is trusted only because it has the same
// owner as the config file. If a save replaced the config file, the next start would refuse it.
//
// Rule: R-26.
func (s *startup) needsConfigOwner() bool {
	rewritesConfig := s.conf.State.StateFile == ""
	return rewritesConfig && (s.trusted.Needed(s.set.LogFile) || s.trusted.Needed(s.set.PidFile))
}

// absolute is a path of the configuration, which is relative to `dir`.
func (s *startup) absolute(path string) string {
	if path == "" || strings.HasPrefix(path, "/") {
		return path
	}
	return filepath.Join(osHost{}.Getwd(), path)
}

// executable is INFO's path of the program: as it was called, if that names a
// file, else as the system knows it.
func (s *startup) executable() string {
	if strings.Contains(s.args[0], "/") {
		return absolutePath(s.dir, s.args[0])
	}
	if path, err := os.Executable(); err == nil {
		return path
	}
	return s.args[0]
}

// openTrusted is os.OpenFile with the checks for shared directories.
//
// Rule: R-26.
func (s *startup) openTrusted(name string, flag int, perm os.FileMode) (*os.File, error) {
	f, err := safefile.Open(name, flag, perm, s.trusted)
	if safefile.IsUntrusted(err) {
		return nil, fmt.Errorf("%s is not trusted: %w", name, err)
	}
	return f, err
}
