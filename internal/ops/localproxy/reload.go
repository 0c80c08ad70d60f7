package localproxy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"gosentinel/internal/proxy/proxyd"
)

// handOverTimeout, plus the file's drain, covers a hot restart that waits for a cluster's topology and for slow clients.
const handOverTimeout = time.Minute

// watchdogEnv makes the new process notify the watchdog twice a second. systemd gives its timeout only to ExecStart.
const watchdogEnv = "WATCHDOG_USEC=2500000"

// requestPath is the file that makes the unit's next reload a hot restart, because a reload takes no arguments.
// It has the running process's /proc/PID/cmdline, so that the new process keeps the options of a drop-in.
func (u unit) requestPath() string { return u.runtimeDirectory() + "/hot-restart" }

// writeRequest follows no link, because the service owns the directory.
func writeRequest(path string, cmdline []byte) error {
	_ = os.Remove(path) // an interrupted command leaves one; OpenFile reports any that remains
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(cmdline)
	return errors.Join(err, f.Chmod(0o644), f.Close()) // whatever the umask, the service must read it
}

// takeRequest removes a request, and returns the arguments that follow "gosentinel proxy" in it.
func takeRequest(path string) ([]string, error) {
	cmdline, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	err = os.Remove(path)
	if err != nil {
		return nil, err
	}
	_, args, isProxy := strings.Cut(strings.TrimSuffix(string(cmdline), "\x00"), "\x00proxy\x00")
	if !isProxy {
		return nil, errors.New("hot restart failed: the service's main process is not gosentinel proxy; check ExecStart in its drop-ins")
	}
	return strings.Split(args, "\x00"), nil
}

// ExecReload is the unit's reload command. It performs a requested hot restart, and otherwise sends SIGHUP.
// Only this command can start a process in a running unit with the installed program and a new sandbox.
//
// Rule: M-69.
func ExecReload(ctx context.Context, name string) error {
	mainPID, _ := strconv.Atoi(os.Getenv("MAINPID")) // it is 0 after an error
	if mainPID <= 0 {
		return fmt.Errorf("MAINPID names no process, because only systemd may use this option; run systemctl reload %s", unit(name).service())
	}
	args, err := takeRequest(unit(name).requestPath())
	if errors.Is(err, fs.ErrNotExist) {
		return syscall.Kill(mainPID, syscall.SIGHUP)
	}
	if err != nil {
		return err
	}
	return replaceProcess(ctx, mainPID, args)
}

// replaceProcess starts a proxy that takes the old one's clients, and makes it the unit's main process.
func replaceProcess(ctx context.Context, oldPID int, args []string) error {
	set, err := proxyd.Parse(args)
	if err != nil {
		return err
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	// A long drain can exceed systemd's limit for a reload.
	timeout := handOverTimeout + set.Drain
	_, err = daemon.SdNotify(false, fmt.Sprint("EXTEND_TIMEOUT_USEC=", 2*timeout.Microseconds()))
	if err != nil {
		return err
	}
	next := exec.Command(program, append([]string{"proxy"}, args...)...)
	next.Stdout, next.Stderr, next.Env, next.SysProcAttr = os.Stdout, os.Stderr, append(os.Environ(), watchdogEnv), asSibling()
	err = next.Start()
	if err != nil {
		return err
	}
	// The old process stays the main one until it exits, because it keeps serving if the new one fails.
	// systemd does not act on a clean exit while this command runs. After a crash, it restarts the whole unit.
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	poll(ctx, func() bool { return hasExited(oldPID) || hasExited(next.Process.Pid) })
	if !hasExited(oldPID) {
		_ = next.Process.Kill() // it has usually exited
		return errors.New("hot restart failed; the current proxy process keeps serving")
	}
	_, err = daemon.SdNotify(false, fmt.Sprint("MAINPID=", next.Process.Pid))
	return err
}

func hasExited(pid int) bool { return errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) }
