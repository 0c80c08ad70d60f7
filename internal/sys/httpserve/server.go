package httpserve

import (
	"log/slog"
	"net"
	"net/http"
	"time"
)

// Limits. MaxConnections applies to each listener.
//
// Rule: O-14.
const (
	MaxConnections = 256
	MaxHeader      = 16 << 10
	ReadTimeout    = 5 * time.Second
	WriteTimeout   = 10 * time.Second
	idleTimeout    = 2 * time.Minute
)

// New returns a server for listeners from Limit.
func New(handler http.Handler, log *slog.Logger) *http.Server {
	return &http.Server{
		Handler: handler, ReadTimeout: ReadTimeout, WriteTimeout: WriteTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: MaxHeader,
		DisableGeneralOptionsHandler: true, // it would read the request body
		ConnContext:                  withConn,
		ErrorLog:                     slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
}

// Limit applies MaxConnections to ln.
func Limit(ln net.Listener) net.Listener { return newEvictingListener(ln, MaxConnections) }

// Conn returns the connection of r as the original listener accepted it, or nil.
func Conn(r *http.Request) net.Conn {
	c, ok := r.Context().Value(connKey{}).(*trackedConn)
	if !ok {
		return nil
	}
	return c.Conn
}

// WithHeaders keeps browsers from caching or embedding the responses.
//
// Rule: O-15.
func WithHeaders(inner http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Cache-Control", "no-store")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("X-Frame-Options", "DENY")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		// No route takes a body. On a connection that stays open, net/http would wait
		// for the body before it sends the response.
		if r.ContentLength != 0 {
			h.Set("Connection", "close")
		}
		inner.ServeHTTP(w, r)
	})
}
