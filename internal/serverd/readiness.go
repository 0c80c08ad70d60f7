package serverd

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/sys/httpserve"
)

const (
	fastPoll = 100 * time.Millisecond // while the server joins or stops
	slowPoll = time.Second
	// fastPollTime bounds the fast polling of a server that does not become ready.
	fastPollTime = 30 * time.Second
)

// trackReadiness keeps the server registered until ctx ends.
//
// Rule: M-11.
func (s *supervisor) trackReadiness(ctx context.Context) {
	readyAt := time.Now()
	for period := time.Duration(0); pause(ctx, period); {
		reason := s.checkReadiness(ctx)
		if ctx.Err() != nil {
			return
		}
		s.setReadiness(reason)
		s.followFiles(ctx)
		period = slowPoll
		if reason == "" {
			readyAt = time.Now()
		} else if time.Since(readyAt) < fastPollTime {
			period = fastPoll
		}
	}
}

func (s *supervisor) checkReadiness(ctx context.Context) string {
	polling := ctx
	if *s.notReady.Load() == "" {
		// A ready server may hang, and waiting for it would delay the Sentinels' report of that.
		var cancel context.CancelFunc
		polling, cancel = context.WithTimeout(ctx, slowPoll)
		defer cancel()
	}
	info, err := s.pollData(polling)
	if s.runID == "" {
		if err != nil {
			return "the server is starting: " + err.Error()
		}
		s.runID = info["run_id"]
	}
	if err == nil {
		s.paceFullSyncs(ctx, info)
		problem := s.outdatedFiles()
		s.filesProblem.Store(&problem)
	}
	reports := s.registerWithRevision(ctx)
	// Each role change briefly disconnects the Sentinels, which must not fail a probe.
	if *s.notReady.Load() == "" && membership.NotReady(reports) != "" && pause(ctx, slowPoll) {
		reports = s.register(ctx)
	}
	s.data.reports = reports
	if err == nil {
		s.followFence(ctx, info, reports)
	}
	return cmp.Or(s.keepSocket(), s.data.notDurable, membership.NotReady(reports))
}

// keepSocket renews the socket's times, because cleaners such as systemd-tmpfiles delete old files. It
// returns why the server is not ready if the socket is gone.
func (s *supervisor) keepSocket() string {
	now := time.Now()
	err := os.Chtimes(s.control.socket, now, now)
	if os.IsNotExist(err) {
		return "the supervisor cannot control the server, because " + s.control.socket + " has been deleted; move the master away and restart this service"
	}
	return ""
}

// setReadiness publishes why the server is not ready, or "" if it is.
func (s *supervisor) setReadiness(reason string) {
	previous := s.notReady.Swap(&reason)
	switch reason {
	case *previous:
	case "":
		s.Log.Info("the server is ready")
		s.notify(daemon.SdNotifyReady + "\nSTATUS=Ready")
	default:
		s.Log.Info("the server is not ready", "reason", reason)
		s.notify("STATUS=Not ready: " + strings.ReplaceAll(reason, "\n", " "))
	}
}

func (s *supervisor) notify(state string) {
	_, err := daemon.SdNotify(false, state)
	if err != nil {
		s.Log.Warn("cannot notify systemd", "error", err)
	}
}

// routes serves the probes. Liveness has no check of its own: the supervisor exits with the server,
// and restarting a server that is loading or has no Sentinels would only lose data.
func (s *supervisor) routes() http.Handler {
	routes := http.NewServeMux()
	routes.HandleFunc("GET /livez", func(w http.ResponseWriter, r *http.Request) { httpserve.Probe(w, r) })
	routes.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		httpserve.Probe(w, r, httpserve.Check{Name: "member", Problem: *s.notReady.Load()},
			httpserve.Check{Name: membership.FilesCheck, Problem: *s.filesProblem.Load()})
	})
	routes.HandleFunc("GET /config", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(s.configStatus.Load()) // it fails only if the client has gone
	})
	return routes
}
