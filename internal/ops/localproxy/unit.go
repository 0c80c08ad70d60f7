package localproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/proxy/proxyd"
)

// These repeat deploy/systemd/gosentinel-proxy@.service.
const (
	account    = "gosentinel"
	unitPrefix = "gosentinel-proxy@"
	openFiles  = "LimitNOFILE=65535"
)

const (
	startTimeout = 10 * time.Second
	// restartTimeout covers two hot restarts, each of which can wait for a cluster's topology and for slow clients.
	restartTimeout = time.Minute
)

// errSameProcess says that a hot restart has failed without any effect.
var errSameProcess = errors.New("was not restarted, because the new process has failed")

// unit is the name of an instance of gosentinel-proxy@.service.
type unit string

func (u unit) service() string { return unitPrefix + string(u) + ".service" }

func (u unit) path() string { return path.Join(bootstrap.ConfigRoot, "proxy-"+string(u)+".conf") }

// runtimeDirectory exists only while the unit runs.
func (u unit) runtimeDirectory() string { return "/run/gosentinel-proxy-" + string(u) }

// control returns the control socket that a file has under this unit.
func (u unit) control(f file) string {
	return "unix:" + cmp.Or(f.Control, u.runtimeDirectory()+"/control")
}

func run(ctx context.Context, argv ...string) (string, error) {
	out, err := exec.CommandContext(ctx, argv[0], argv[1:]...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s failed: %s", argv[0], cmp.Or(strings.TrimSpace(string(out)), err.Error()))
	}
	return string(out), nil
}

func isActive(ctx context.Context, service string) bool {
	_, err := run(ctx, "systemctl", "is-active", "--quiet", service)
	return err == nil
}

// start enables the unit, and returns once it serves with its installed file.
func (u unit) start(ctx context.Context, f file, isRunning bool) error {
	_, err := run(ctx, "systemctl", "enable", u.service())
	if err != nil {
		return err
	}
	if isRunning {
		err = u.hotRestart(ctx, f)
	} else {
		_, err = run(ctx, "systemctl", "restart", u.service()) // unlike start, it ends the wait after a failure
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	addresses := append(slices.Clone(f.Listen), u.control(f))
	if !poll(ctx, func() bool { return !slices.ContainsFunc(addresses, func(a string) bool { return !accepts(a) }) }) {
		return fmt.Errorf("%s does not listen; journalctl -u %[1]s shows why", u.service())
	}
	return nil
}

// hotRestart replaces the unit's process and keeps its clients. A temporary process takes them, so the old one exits.
// systemd then starts the unit again, which takes the clients back. The temporary process is a unit too, so that it
// keeps serving if this command is interrupted.
func (u unit) hotRestart(ctx context.Context, f file) error {
	if !accepts(u.control(f)) {
		return fmt.Errorf("%s has no control socket for a hot restart; run systemctl restart %[1]s, which closes its connections", u.service())
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, restartTimeout)
	defer cancel()
	before, temporary := u.mainPID(ctx), "gosentinel-proxy-restart-"+string(u)+".service"
	// The option --wait would need a D-Bus daemon.
	_, err = run(ctx, "systemd-run", "--quiet", "--collect", "--unit", temporary, "--uid", account, "--property", openFiles, "--property", "UMask=0077",
		"--setenv", proxyd.ControlEnv+"="+u.control(f), program, "proxy", u.path())
	if err != nil {
		return err
	}
	hasEnded := poll(ctx, func() bool { return !isActive(ctx, temporary) })
	after := u.mainPID(ctx)
	if hasEnded && after != "" && after == before {
		return fmt.Errorf("%s %w; journalctl -u %s shows why", u.service(), errSameProcess, temporary)
	}
	if !hasEnded || after == "" {
		return fmt.Errorf("the hot restart of %s did not finish; journalctl -u %[1]s -u %s shows why", u.service(), temporary)
	}
	return nil
}

// mainPID returns "" if the unit has no process.
func (u unit) mainPID(ctx context.Context) string {
	out, _ := run(ctx, "systemctl", "show", "--value", "--property", "MainPID", u.service()) // out is "" after an error
	return strings.TrimPrefix(strings.TrimSpace(out), "0")
}

// Running returns the names of the units that are running.
func Running(ctx context.Context) (names []string, err error) {
	out, err := run(ctx, "systemctl", "list-units", "--plain", "--no-legend", "--full", "--state=running", unitPrefix+"*.service")
	for line := range strings.Lines(out) {
		service, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		names = append(names, strings.TrimSuffix(strings.TrimPrefix(service, unitPrefix), ".service"))
	}
	return names, err
}

// Restart moves a running unit to the installed program, and keeps its clients.
func Restart(ctx context.Context, name string) error {
	u := unit(name)
	f, err := readFile(u.path())
	if err != nil {
		return fmt.Errorf("%s was not restarted: %w", u.service(), err)
	}
	return u.hotRestart(ctx, f)
}
