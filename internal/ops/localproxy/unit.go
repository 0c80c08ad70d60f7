package localproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"strings"
	"time"

	"gosentinel/internal/ops/bootstrap"
)

// These repeat deploy/systemd/gosentinel-proxy@.service.
const (
	account    = "gosentinel"
	unitPrefix = "gosentinel-proxy@"
	orderUnit  = "gosentinel-proxies.service"
)

// startTimeout ends the wait for a service that itself waits for a file.
const startTimeout = 10 * time.Second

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

// start enables the unit, and returns once it listens with its installed file.
func (u unit) start(ctx context.Context, f file, isRunning bool) error {
	_, err := run(ctx, "systemctl", "enable", u.service())
	if err != nil {
		return err
	}
	if isRunning {
		return u.hotRestart(ctx, f)
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	_, err = run(ctx, "systemctl", "restart", u.service()) // unlike start, it ends the wait after a failure
	if err != nil {
		return fmt.Errorf("%s does not listen; journalctl -u %[1]s shows why: %w", u.service(), err)
	}
	return nil
}

// hotRestart replaces the unit's process and keeps its clients. It is a reload for systemd, so units that depend on
// this one keep running, and it completes even if this command is interrupted. ExecReload does the work.
func (u unit) hotRestart(ctx context.Context, f file) error {
	if !accepts(u.control(f)) {
		return fmt.Errorf("%s has no control socket for a hot restart; run systemctl restart %[1]s, which closes its connections", u.service())
	}
	// systemd starts a wanted unit only with a start, and an upgrade can add it to a running unit.
	_, _ = run(ctx, "systemctl", "start", "--no-block", orderUnit) // without it, the end of a shutdown stops the proxy
	before := u.mainPID(ctx)
	cmdline, err := os.ReadFile("/proc/" + cmp.Or(before, "0") + "/cmdline")
	if err == nil {
		err = writeRequest(u.requestPath(), cmdline)
	}
	if err != nil {
		return fmt.Errorf("%s was not restarted: %w", u.service(), err)
	}
	_, err = run(ctx, "systemctl", "reload", u.service())
	// systemctl also returns when it loses its connection, as at a daemon-reexec, and the reload then continues.
	reload, cancel := context.WithTimeout(ctx, handOverTimeout+f.Drain)
	defer cancel()
	hasEnded := poll(reload, func() bool { return !u.isReloading(ctx) })
	isIgnored := os.Remove(u.requestPath()) == nil
	switch after := u.mainPID(ctx); {
	case err == nil && isIgnored:
		return fmt.Errorf("%s was not restarted, because a drop-in or a copy of the unit replaces its ExecReload; systemctl cat %[1]s shows which", u.service())
	case hasEnded && after == before:
		return fmt.Errorf("%s %w; journalctl -u %[1]s shows why", u.service(), errSameProcess)
	case !hasEnded || after == "":
		return fmt.Errorf("the hot restart of %s did not finish; journalctl -u %[1]s shows why", u.service())
	}
	return nil
}

// isReloading is also true while systemd does not respond.
func (u unit) isReloading(ctx context.Context) bool {
	out, err := run(ctx, "systemctl", "show", "--value", "--property", "ActiveState", u.service())
	return err != nil || strings.TrimSpace(out) == "reloading"
}

// mainPID returns "" if the unit has no process.
func (u unit) mainPID(ctx context.Context) string {
	out, _ := run(ctx, "systemctl", "show", "--value", "--property", "MainPID", u.service()) // out is "" after an error
	return strings.TrimPrefix(strings.TrimSpace(out), "0")
}

// Running returns the names of the units that are running.
func Running(ctx context.Context) (names []string, err error) {
	out, err := run(ctx, "systemctl", "list-units", "--plain", "--no-legend", "--full", "--state=running,reload", unitPrefix+"*.service")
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
	if err == nil {
		_, err = run(ctx, "systemctl", "daemon-reload") // make install replaces the unit without this
	}
	if err != nil {
		return fmt.Errorf("%s was not restarted: %w", u.service(), err)
	}
	return u.hotRestart(ctx, f)
}
