package process

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"gosentinel/internal/sys/platform"
)

// Manager notifies the service manager, systemd or upstart, of the state of the process.
//
// Rule: C-120 to C-123.
type Manager struct {
	Mode  string // the directive, or what `auto` detected: no, upstart, systemd, auto
	Found bool   // the handshake succeeded
	log   *slog.Logger
	flush func() // writes the log out
}

// ConnectManager performs the handshake that the `supervised` directive selects. It calls
// flush to write out the log before it stops the process for upstart.
//
// Rule: C-120 to C-122.
func ConnectManager(directive string, log *slog.Logger, flush func()) *Manager {
	s := &Manager{Mode: directive, log: log, flush: flush}
	switch {
	case directive == "upstart":
		s.Found = s.upstart()
	case directive == "systemd":
		s.Found = s.systemd()
	case directive == "auto" && os.Getenv("UPSTART_JOB") != "":
		s.Found = s.upstart()
		s.detected("upstart")
	case directive == "auto" && os.Getenv("NOTIFY_SOCKET") != "":
		s.Found = s.systemd()
		s.detected("systemd")
	}
	return s
}

// detected turns `auto` into what was found, if the handshake was done.
//
// Rule: C-99.
func (s *Manager) detected(mode string) {
	if s.Found {
		s.Mode = mode
	}
}

// upstart stops the process until upstart lets it go on.
func (s *Manager) upstart() bool {
	if os.Getenv("UPSTART_JOB") == "" {
		s.log.Warn("upstart supervision requested, but UPSTART_JOB not found!")
		return false
	}
	s.log.Info("supervised by upstart, will stop to signal readiness.")
	s.flush()
	// Sent to this thread and not to the process: it is stopped before the call
	// returns, where another thread might be told first and this one run on.
	runtime.LockOSThread()
	platform.StopSelf()
	runtime.UnlockOSThread()
	_ = os.Unsetenv("UPSTART_JOB")
	return true
}

// systemd says that the start has begun.
func (s *Manager) systemd() bool {
	if !s.notify("STATUS=Redis is loading...\n") {
		return false
	}
	s.log.Info("Supervised by systemd. Please make sure you set appropriate values for TimeoutStartSec and TimeoutStopSec in your service unit.")
	return true
}

// Ready tells systemd that startup is complete.
func (s *Manager) Ready() {
	if s.Mode == "systemd" {
		s.notify("STATUS=Ready to accept connections\n")
		s.notify("READY=1\n")
	}
}

// Watchdog returns a function for the event loop to call on every iteration. It notifies
// systemd at half the watchdog interval.
//
// Rule: O-82.
func (s *Manager) Watchdog() func() {
	within, err := daemon.SdWatchdogEnabled(false)
	if s.Mode != "systemd" || err != nil || within == 0 {
		return func() {}
	}
	told := time.Time{}
	return func() {
		if now := time.Now(); now.Sub(told) >= within/2 {
			told = now
			s.notify("WATCHDOG=1\n")
		}
	}
}

// Stopping tells systemd that shutdown has begun.
func (s *Manager) Stopping() {
	if s.Mode == "systemd" {
		s.notify("STOPPING=1\n")
	}
}

// Name returns the value of process_supervised in INFO.
//
// Rule: C-123.
func (s *Manager) Name() string {
	if s.Found {
		return s.Mode
	}
	return "no"
}

// notify sends one datagram to systemd.
//
// Rule: C-121.
func (s *Manager) notify(message string) bool {
	sent, err := daemon.SdNotify(false, message)
	switch {
	case err != nil:
		s.log.Warn(fmt.Sprintf("systemd supervision error: sd_notify: %s", negativeErrno(err)))
	case !sent:
		s.log.Warn("systemd supervision error: NOTIFY_SOCKET not found!")
	}
	return sent
}

// negativeErrno shows an error as libsystemd returns it.
func negativeErrno(err error) string {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return fmt.Sprintf("-%d", int(errno))
	}
	return err.Error()
}

// DetachedManager returns the Manager of a daemonized child. It does no handshake,
// because the parent has already tried one and found no manager.
func DetachedManager(directive string, log *slog.Logger) *Manager {
	return &Manager{Mode: directive, log: log}
}
