package proxyd

import (
	"context"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// notifyWatchdog reports to systemd while all event loops respond, so that systemd replaces a proxy that
// hangs. It does not depend on the servers, because a restart cannot end their outage.
//
// Rule: M-69.
func (m *monitor) notifyWatchdog(ctx context.Context) {
	timeout, err := daemon.SdWatchdogEnabled(false)
	if err != nil || timeout == 0 {
		return
	}
	for ticks := time.Tick(timeout / 5); ; {
		_, _, err := m.sample(ctx)
		if err == nil {
			_, _ = daemon.SdNotify(false, daemon.SdNotifyWatchdog) // systemd logs a missed notification
		}
		select {
		case <-ticks:
		case <-ctx.Done():
			return
		}
	}
}
