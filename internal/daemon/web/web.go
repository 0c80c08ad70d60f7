package web

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"gosentinel/internal/daemon/history"
	"gosentinel/internal/daemon/observer"
	"gosentinel/internal/sys/httpserve"
	"gosentinel/sentinel"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// maxStreams applies to all listeners together.
//
// Rule: O-14.
const maxStreams = 64

// ErrBusy reports that too many queries are waiting or that the event loop is stalled.
var ErrBusy = errors.New("the Sentinel's event loop is busy or stalled; retry later")

// Core is how the state is read. A look must be short: the loop waits for it. The
// error is ErrBusy, observer.ErrPanicked or that of ctx.
type Core interface {
	Look(ctx context.Context, f func(c *sentinel.Core)) error
}

// Access is who may see something.
type Access interface {
	// Permit tells whether a request may run all of these commands. The error says
	// why not.
	Permit(r *http.Request, commands ...[]string) error
	// Admit is Permit for a long-running request. Until release is called, it calls revoke
	// whenever a client that has run these commands would be closed.
	Admit(r *http.Request, revoke func(), commands ...[]string) (release func(), err error)
}

// ErrNoAuth is the error of Access for missing or wrong credentials.
var ErrNoAuth = errors.New("authentication required")

// Options are what a Server needs. Metrics, Page, Survey and Pprof may be missing.
type Options struct {
	Core    Core
	Access  Access
	History *history.Store
	Age     func() time.Duration                                  // how long ago the loop has turned
	Started func() bool                                           // what the start tells is out
	Metrics http.Handler                                          // /metrics
	Page    http.Handler                                          // all else
	Survey  func(ctx context.Context, master string) (any, error) // each Sentinel's view of a master; nil if peers are not queried
	Proxies func() []map[string]any                               // the addresses that are kept for applications
	Served  func(route, code string)
	Version string
	Address string // of the Sentinel, for people
	Hosts   []string
	Open    bool // no password is required, so the Host header is checked (O-15)
	Pprof   bool
	Log     *slog.Logger

	// Resolve looks up a host name that a load balancer checks; nil = names are only compared.
	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)
	// RequireCertificate restricts all routes but the probes to TLS clients with a verified certificate.
	RequireCertificate bool
	// Peers supplies the other Sentinels' reports; nil = only this Sentinel's are served.
	Peers Peers
	// Listener is the address in the commands that the dashboard shows.
	Listener Listener
}

// Server answers over HTTP.
type Server struct {
	o        Options
	http     *http.Server
	panics   *observer.Guard
	stream   *stream
	events   eventLog
	changes  changeIndex
	masters  cache
	clusters clusters
	program  string
	begun    time.Time
	ending   chan struct{} // closed by Drain
	wasReady atomic.Bool   // a later outage or a new peer must not fail the check of the start

	peerReports peerReports
}

// New returns a Server that does not listen yet.
func New(o Options) *Server {
	s := &Server{o: o, panics: observer.NewGuard("an HTTP handler", o.Log), program: installedName(), begun: time.Now(), ending: make(chan struct{})}
	s.stream = newStream(s)
	s.events.completeSince = status.Moment(s.begun.UnixMilli())
	s.http = httpserve.New(s.routes(), o.Log)
	return s
}

// Serve lets clients in through one socket until Close. With TLS ln speaks it
// already.
func (s *Server) Serve(ln net.Listener) error {
	err := s.http.Serve(httpserve.Limit(ln))
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// Drain has /readyz fail from now on.
//
// Rule: O-83.
func (s *Server) Drain() { close(s.ending) }

// Close ends all connections.
func (s *Server) Close() { _ = s.http.Close() }

// Gap tells stream clients that events were dropped and that they must reload.
func (s *Server) Gap() {
	s.masters.changed("")
	s.events.markGap()
	s.stream.put("gap", "", struct{}{})
}

// Event sends an event to stream clients. It never waits for them.
func (s *Server) Event(e event.Event) { s.stream.event(e) }

// Report tells of a report that has changed.
func (s *Server) Report(r *status.Report) { s.stream.put("report", r.Master, r) }
