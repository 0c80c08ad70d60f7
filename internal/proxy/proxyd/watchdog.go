package proxyd

import (
	"context"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// hasSystemd reports whether systemd supervises this process, and may thus have started it before the network.
func (s *server) hasSystemd() bool { return !s.child && startedBySystemd() }

func startedBySystemd() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

// replacedPID returns the unit's main process if the unit's ExecReload has started this one, and otherwise 0.
// Until that process has exited, systemd rejects this one's notifications with a warning.
func replacedPID() int {
	pid, _ := strconv.Atoi(os.Getenv("MAINPID")) // it is 0 after an error
	return pid
}

// notifyReady reports that the listeners are open. It does not wait for a master, because a group that is
// down must not delay a boot, and the proxy holds early requests.
//
// Rule: O-94.
func (s *server) notifyReady() {
	if s.hasSystemd() && replacedPID() == 0 {
		_, _ = daemon.SdNotify(false, daemon.SdNotifyReady) // systemd logs a start that times out
	}
}

// notifyWatchdog reports to systemd while all event loops respond, so that systemd replaces a proxy that
// hangs. It does not depend on the servers, because a restart cannot end their outage.
//
// Rule: M-69.
func (m *monitor) notifyWatchdog(ctx context.Context) {
	timeout, err := daemon.SdWatchdogEnabled(false)
	if err != nil || timeout == 0 {
		return
	}
	replaced := replacedPID()
	for ticks := time.Tick(timeout / 5); ; {
		if replaced > 0 {
			if syscall.Kill(replaced, 0) != nil {
				replaced = 0 // ExecReload names this process before the next tick
			}
		} else if _, _, err := m.sample(ctx); err == nil {
			_, _ = daemon.SdNotify(false, daemon.SdNotifyWatchdog) // systemd logs a missed notification
		}
		select {
		case <-ticks:
		case <-ctx.Done():
			return
		}
	}
}
