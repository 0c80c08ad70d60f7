package httpserve

import (
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// Minimal serves routes without authentication.
//
// Rule: O-14.
type Minimal struct {
	http *http.Server
	open atomic.Int64 // connections
}

// ServeMinimal serves ln in the background until Close.
func ServeMinimal(ln net.Listener, routes http.Handler, log *slog.Logger) *Minimal {
	m := &Minimal{http: New(WithHeaders(routes), log)}
	m.http.ConnState = func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			m.open.Add(1)
		case http.StateClosed:
			m.open.Add(-1)
		}
	}
	go func() { _ = m.http.Serve(Limit(ln)) }() // it fails only once ln is closed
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
