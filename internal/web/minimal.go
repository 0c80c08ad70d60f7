package web

import (
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// Minimal serves another component's routes with the timeouts, limits and headers of Server,
// but without authentication.
//
// Rule: O-14.
type Minimal struct {
	http *http.Server
	open atomic.Int64 // connections
}

// ServeMinimal serves ln in the background until Close.
func ServeMinimal(ln net.Listener, routes http.Handler, log *slog.Logger) *Minimal {
	m := &Minimal{}
	m.http = &http.Server{
		Handler: dress(routes), ReadTimeout: requestTime, WriteTimeout: answerTime, IdleTimeout: idleTime, MaxHeaderBytes: maxHeader,
		DisableGeneralOptionsHandler: true, // it would read the request body
		ErrorLog:                     slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		ConnState: func(_ net.Conn, state http.ConnState) {
			switch state {
			case http.StateNew:
				m.open.Add(1)
			case http.StateClosed:
				m.open.Add(-1)
			}
		},
	}
	go func() { _ = m.http.Serve(newEvictingListener(ln, maxConnections)) }() // it fails only once ln is closed
	return m
}

// Close gives the open connections up to grace to finish a request, and then closes them and the
// listener. http.Server.Shutdown would drop a request that it has accepted but not yet read.
func (m *Minimal) Close(grace time.Duration) {
	m.http.SetKeepAlivesEnabled(false)
	for end := time.Now().Add(grace); m.open.Load() > 0 && time.Now().Before(end); {
		time.Sleep(5 * time.Millisecond)
	}
	_ = m.http.Close()
}

// Check is one line of a probe. Problem is empty if the check passes.
type Check struct{ Name, Problem string }

// Probe responds in the format of the Sentinel's probes, including ?verbose and ?exclude.
func Probe(w http.ResponseWriter, r *http.Request, checks ...Check) {
	var all []check
	for _, c := range checks {
		all = append(all, check{c.Name, c.Problem})
	}
	probe(w, r, all)
}
