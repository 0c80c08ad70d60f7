package serverd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/data/trial"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/survey"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/syntax"
)

// This file finds out what an edit of the configuration changes. A temporary server checks the file,
// computes each value, including the default for a removed line, and shows which can change at run time.
//
// Rule: M-50.

// trialTimeout is for a server without data, which may load large modules.
const trialTimeout = 30 * time.Second

// startupSettings need a restart even if the server can change them. The supervisor or the Sentinels
// rely on their values, or the temporary server has other ones.
var startupSettings = append(strings.Fields("bind port tls-port tls-replication unixsocket replica-announce-ip replica-announce-port dir dbfilename"), tlsFileSettings...)

// Settings are a server's configuration at one time.
type Settings struct {
	config *serverConfig
	// lines has the values of each directive's lines. A user's name is part of the directive.
	lines map[string][][]string
}

// ReadSettings reads a server's command line and its files.
func ReadSettings(argv []string) (*Settings, error) {
	config, err := readServerConfig(argv)
	if err != nil {
		return nil, err
	}
	_, err = config.address()
	return config.settings(), err
}

func (c *serverConfig) settings() *Settings {
	s := &Settings{config: c, lines: map[string][][]string{}}
	for _, line := range slices.Concat(c.bufferDefaults(), c.lines) {
		words, _ := syntax.Words(line) // the server reports syntax errors
		if len(words) == 0 {
			continue
		}
		name, values := strings.ReplaceAll(strings.ToLower(words[0]), "slave", "replica"), words[1:]
		if name == "user" && len(values) > 0 {
			name, values = "user "+values[0], values[1:]
		}
		s.lines[name] = append(s.lines[name], values)
	}
	for _, setting := range c.busSettings() {
		s.lines[setting.Name] = [][]string{{setting.Value}}
	}
	return s
}

// Change is the difference between two Settings.
type Change struct {
	// Live and Restart are the directives that a running server can and cannot take.
	Live, Restart []string

	values []string   // the arguments of CONFIG SET
	users  [][]string // ACL commands
}

// ChangeFrom checks s, and compares it with the settings of a running server. user may be nil.
func (s *Settings) ChangeFrom(ctx context.Context, running *Settings, user *syscall.Credential) (change Change, err error) {
	err = s.config.withTrialServer(ctx, user, func(ask trialClient) { change = s.compare(running, ask) })
	return change, err
}

// trialClient runs a command on a temporary server.
type trialClient func(words ...string) (any, error)

// withTrialServer calls use once a temporary server has accepted the configuration.
func (c *serverConfig) withTrialServer(ctx context.Context, user *syscall.Credential, use func(trialClient)) error {
	dir, err := c.makeTrialDir()
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if user != nil {
		err = os.Chown(dir, int(user.Uid), int(user.Gid))
		if err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	socket := filepath.Join(dir, "trial.sock")
	ctx, stop := c.trialServer(socket, user).Start(ctx)
	defer stop()
	client := survey.New(survey.Options{User: localUser, Password: "unused"}).Patient(trialTimeout)
	defer client.Close()
	ask := func(words ...string) (any, error) { return client.Ask(ctx, socket, words...) }
	for pause(ctx, fastPoll/5) {
		_, err = ask("PING")
		if err == nil {
			use(ask)
			break
		}
	}
	return context.Cause(ctx)
}

// makeTrialDir falls back on the directory of the server's socket, which must be writable even in a
// container with a read-only root.
func (c *serverConfig) makeTrialDir() (string, error) {
	dir, err := os.MkdirTemp("", "gosentinel-")
	socket := c.value("unixsocket")
	if err != nil && socket != "" {
		dir, err = os.MkdirTemp(filepath.Dir(socket), "trial-")
	}
	if err != nil {
		// The path is left out, because its random part would make each retry look like a new failure.
		return "", fmt.Errorf("cannot test the configuration; set TMPDIR to a writable directory: %w", readlimit.Reason(err))
	}
	return dir, nil
}

// trialServer listens only on a socket in a private directory, and uses none of the real server's data.
func (c *serverConfig) trialServer(socket string, user *syscall.Credential) trial.Server {
	lines := c.bufferDefaults()
	for _, line := range c.lines {
		words, _ := syntax.Words(line)
		if len(words) < 2 {
			lines = append(lines, line)
			continue
		}
		name := strings.ToLower(words[0])
		switch {
		case name == "dir", name == "rename-command", name == "replicaof", name == "slaveof":
			continue
		case name == "loadmodule", slices.Contains(tlsFileSettings, name):
			words[1], _ = filepath.Abs(c.resolve(words[1]))
			line = joinWords(words)
		}
		lines = append(lines, line)
	}
	dir := filepath.Dir(socket)
	options := slices.Concat(c.options, c.busOptions(), strings.Fields("--port 0 --tls-port 0 --cluster-enabled no --daemonize no --supervised no --syslog-enabled no --replicaof no one"),
		[]string{"--dir", dir, "--unixsocket", socket, "--pidfile", "trial.pid", "--logfile", ""})
	lines = append(lines, "user "+localUser+" on nopass +ping +config|get +config|set\n")
	return trial.Server{Program: c.program, Options: options, Config: strings.Join(lines, "\n"), Dir: dir, User: user, Failure: "the server rejects its configuration"}
}

func joinWords(words []string) string {
	line := words[0]
	for _, word := range words[1:] {
		line += " " + syntax.RedisWord(word)
	}
	return line
}

func (s *Settings) compare(running *Settings, ask trialClient) (change Change) {
	change.Restart = s.removedAuthentication(running)
	all := maps.Clone(running.lines)
	maps.Copy(all, s.lines)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if slices.EqualFunc(s.lines[name], running.lines[name], slices.Equal) || slices.Contains(change.Restart, name) {
			continue
		}
		// A node keeps its bus until it restarts, even if the file no longer has cluster-enabled.
		wouldOpenBus := running.config.isNode() && !s.config.isNode() && slices.Contains(cluster.BusTLSSettings, name)
		isLive := !wouldOpenBus && s.addCommand(&change, name, ask)
		if isLive {
			change.Live = append(change.Live, name)
		} else {
			change.Restart = append(change.Restart, name)
		}
	}
	return change
}

func (s *Settings) hasRoles(userDirective string) bool {
	return slices.ContainsFunc(slices.Concat(s.lines[userDirective]...), func(rule string) bool { return acl.RolesOf(rule) != nil })
}

// addCommand adds what gives a running server the directive's new value, and reports whether anything can.
func (s *Settings) addCommand(change *Change, name string, ask trialClient) bool {
	user, isUser := strings.CutPrefix(name, "user ")
	switch {
	case name == acl.RoleKeyword:
		return false // Valkey cannot reset a role, and older servers reject a control user that may run ACL SETROLE
	case isUser && slices.Contains(change.Restart, acl.RoleKeyword) && s.hasRoles(name):
		return false // its roles may not exist yet, or grant more than they will; "role" is compared before "user"
	case isUser && s.lines[name] != nil:
		change.users = append(change.users, slices.Concat([]string{"ACL", "SETUSER", user, "reset"}, s.lines[name][0]))
		return true
	case name == defaultUser:
		return false // it cannot be deleted
	case isUser:
		change.users = append(change.users, []string{"ACL", "DELUSER", user})
		return true
	case name == "requirepass" && s.lines[defaultUser] != nil:
		return false // CONFIG SET would override that line, and a start does not
	case s.config.renamesConfig, slices.Contains(startupSettings, name):
		return false
	}
	answer, getErr := ask("CONFIG", "GET", name)
	value := survey.FieldsOf(answer)[name]
	_, setErr := ask("CONFIG", "SET", name, value)
	if cmp.Or(getErr, setErr) != nil {
		return false
	}
	change.values = append(change.values, name, value)
	return true
}
