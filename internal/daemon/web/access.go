package web

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
)

// route is a way into the state: who may go it, and what it answers.
type route struct {
	pattern string
	needs   [][]string // the commands that its reader has to be allowed; nil = nothing
	serve   http.HandlerFunc
	open    bool // the Host header is not checked
}

// words are commands that a reader needs, each a line.
func words(commands ...string) (all [][]string) {
	for _, c := range commands {
		all = append(all, strings.Fields(c))
	}
	return all
}

// probeRoutes need no client certificate.
var probeRoutes = []string{"/livez", "/readyz", "/healthz"}

// Methods that only read.
var readers = []string{http.MethodGet, http.MethodHead, http.MethodOptions}

// guard lets those through who may read the route.
//
// Rule: O-4, O-16 to O-18.
func (s *Server) guard(r route) http.HandlerFunc {
	return s.contain(r.pattern, func(seen *counted, req *http.Request) {
		if !slices.Contains(probeRoutes, r.pattern) && s.lacksCertificate(req) {
			refuse(seen, http.StatusForbidden, "a TLS client certificate is required, because tls-auth-clients is yes")
			return
		}
		if !slices.Contains(readers, req.Method) {
			seen.Header().Set("Allow", strings.Join(readers, ", "))
			refuse(seen, http.StatusMethodNotAllowed, "method not allowed: the HTTP API is read-only")
			return
		}
		if !r.open && !s.knownHost(req.Host) {
			refuse(seen, http.StatusMisdirectedRequest, "unrecognized Host header; use an IP address, localhost, the Sentinel's host name or its announce-ip")
			return
		}
		if r.isLongRunning() {
			s.serveUntilRevoked(r, seen, req)
			return
		}
		if r.needs != nil {
			if err := s.o.Access.Permit(req, r.needs...); err != nil {
				deny(seen, req, err)
				return
			}
		}
		r.serve(seen, req)
	})
}

// isLongRunning reports whether the client decides how long a response lasts.
func (r route) isLongRunning() bool {
	return r.pattern == "/api/v1/events" || strings.HasPrefix(r.pattern, "/debug/pprof/")
}

var errRevoked = errors.New("access was revoked")

// serveUntilRevoked serves a route for as long as a client of the same user would stay connected.
//
// Rule: O-16a.
func (s *Server) serveUntilRevoked(r route, w *counted, req *http.Request) {
	ctx, cancel := context.WithCancel(req.Context())
	defer cancel()
	release, err := s.o.Access.Admit(req, func() {
		w.revoked.Store(true) // a canceled handler may still write, as a CPU profile does
		cancel()
	}, r.needs...)
	if err != nil {
		deny(w, req, err)
		return
	}
	defer release()
	r.serve(w, req.WithContext(ctx))
}

// contain turns a panic in a handler into a logged error and status 500.
//
// Rule: O-7a.
func (s *Server) contain(route string, handler func(w *counted, r *http.Request)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		seen := &counted{ResponseWriter: w, code: http.StatusOK}
		defer func() { s.o.Served(route, strconv.Itoa(seen.code)) }()
		err := s.panics.Run(func() { handler(seen, r) })
		if seen.revoked.Load() {
			panic(http.ErrAbortHandler) // closes the connection
		}
		if err == nil {
			return
		}
		if seen.started {
			panic(http.ErrAbortHandler) // a truncated response must not look complete
		}
		seen.Header().Del("Content-Encoding")
		refuse(seen, http.StatusInternalServerError, err.Error())
	}
}

// promptHeader lets the dashboard decide when the browser prompts for a password: "never" for
// its polls, and "again" to replace a login that lacks permissions.
const promptHeader = "Sign-In-Prompt"

// deny replies to a client that may not read a route.
//
// Rule: O-16.
func deny(w http.ResponseWriter, r *http.Request, err error) {
	prompt, isUnknown := r.Header.Get(promptHeader), errors.Is(err, ErrNoAuth)
	if !isUnknown && prompt != "again" {
		refuse(w, http.StatusForbidden, err.Error())
		return
	}
	if prompt != "never" {
		w.Header().Set("WWW-Authenticate", `Basic realm="sentinel", charset="UTF-8"`)
	}
	text := "NOAUTH Authentication required."
	if _, _, hasLogin := r.BasicAuth(); hasLogin && isUnknown {
		text = "WRONGPASS invalid username-password pair or user is disabled."
	}
	refuse(w, http.StatusUnauthorized, text)
}

// knownHost tells whether a request is for us. Where no password is in force a page
// from elsewhere could have a browser on this machine ask us, by a name of its own
// that leads here.
//
// Rule: O-15.
func (s *Server) knownHost(host string) bool {
	// HAProxy names none, every browser does.
	if !s.o.Open || host == "" {
		return true
	}
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.Trim(host, "[]")
	return net.ParseIP(host) != nil || slices.ContainsFunc(append(s.o.Hosts, "localhost"), func(h string) bool { return strings.EqualFold(h, host) })
}

// counted remembers the status of an answer.
type counted struct {
	http.ResponseWriter
	code    int
	started bool
	revoked atomic.Bool // nothing more may be written
}

// WriteHeader begins the answer.
func (c *counted) WriteHeader(code int) {
	c.code, c.started = code, true
	c.ResponseWriter.WriteHeader(code)
}

// Write sends part of the response.
func (c *counted) Write(p []byte) (int, error) {
	if c.revoked.Load() {
		return 0, errRevoked
	}
	c.started = true
	return c.ResponseWriter.Write(p)
}

// Unwrap is for http.ResponseController.
func (c *counted) Unwrap() http.ResponseWriter { return c.ResponseWriter }

// answer writes v as JSON.
func answer(w http.ResponseWriter, code int, v any) {
	data, err := Marshal(v)
	if err != nil {
		refuse(w, http.StatusInternalServerError, "cannot encode the response: "+err.Error())
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = w.Write(append(data, '\n')) // fails only if the client is gone
}

// refuse answers with an error.
func refuse(w http.ResponseWriter, code int, text string) {
	answer(w, code, struct {
		Error string `json:"error"`
	}{text})
}

// busy answers when nothing could be looked at.
func busy(w http.ResponseWriter, err error) {
	w.Header().Set("Retry-After", "1")
	refuse(w, http.StatusServiceUnavailable, err.Error())
}
