package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"gosentinel/internal/sys/httpserve"
	"gosentinel/sentinel"
	"gosentinel/sentinel/status"
)

const (
	// aliveAge is how long the loop may not have turned (O-19).
	aliveAge = 2 * time.Second
	// discoveryTime is when a master counts as met though it has not answered.
	discoveryTime = 6 * time.Second
	// helloTime is how long a Sentinel that knows no peers waits for their hello messages, which come every 2 s.
	helloTime = 3 * time.Second
	// stragglerTime is how long readiness waits for peers that a failover does not need. It outlasts a 30 s DNS cache.
	stragglerTime = time.Minute
)

// check is one line of a probe: why it fails, or "".
type check struct {
	name string
	why  string
}

// probe withholds the reasons, which name masters and servers, from a client that lacks a required certificate.
func (s *Server) probe(w http.ResponseWriter, r *http.Request, checks []check) {
	if s.lacksCertificate(r) {
		for i := range checks {
			if checks[i].why != "" {
				checks[i].why = "failed; the reason is shown to clients with a TLS certificate"
			}
		}
		checks = slices.Compact(checks)
	}
	var lines []httpserve.Check
	for _, c := range checks {
		lines = append(lines, httpserve.Check{Name: c.name, Problem: c.why})
	}
	httpserve.Probe(w, r, lines...)
}

// loop is whether it turns.
func (s *Server) loop() check {
	if age := s.o.Age(); age > aliveAge {
		return check{"loop", "event loop stalled for " + age.Round(time.Millisecond).String()}
	}
	return check{"loop", ""}
}

func (s *Server) livez(w http.ResponseWriter, r *http.Request) { s.probe(w, r, []check{s.loop()}) }

func (s *Server) readyz(w http.ResponseWriter, r *http.Request) {
	checks := s.ready(r.Context())
	if r.URL.Query().Has("quorum") {
		checks = append(checks, s.each(r.Context(), "quorum", func(o *status.Overview) string {
			if o.QuorateOK {
				return ""
			}
			return o.Quorate
		})...)
	}
	s.probe(w, r, checks)
}

// ready is whether this Sentinel does its work. How the masters are is no part of
// it: all Sentinels must not become unready in the outage that they exist for.
//
// Rule: O-19.
func (s *Server) ready(ctx context.Context) []check {
	checks := []check{s.loop(), {"start", ""}, {"stopping", ""}}
	if !s.o.Started() {
		checks[1].why = "startup has not finished"
	}
	select {
	case <-s.ending:
		checks[2].why = "shutdown in progress"
	default:
	}
	if checks[0].why != "" { // a query would wait for the stalled loop
		return append(checks, check{"discovery", ""}, check{"peers", ""}, check{"counted", ""})
	}
	all, err := s.overviews(ctx)
	age := time.Since(s.begun)
	switch {
	case age > discoveryTime: // a query that fails under load must not take the Sentinel out of service
		checks = append(checks, check{"discovery", ""})
	case err != nil:
		checks = append(checks, check{"discovery", err.Error()})
	default:
		checks = append(checks, checkEach(all, "discovery", func(o *status.Overview) string { return undiscovered(o, age) })...)
	}
	checks = append(checks, checkEach(all, "peers", rejected)...)
	switch {
	case s.wasReady.Load():
		return append(checks, check{"counted", ""})
	case err != nil:
		return append(checks, check{"counted", err.Error()})
	}
	checks = append(checks, checkEach(all, "counted", func(o *status.Overview) string { return uncounted(o, age) })...)
	if !slices.ContainsFunc(checks, func(c check) bool { return c.why != "" }) {
		s.wasReady.Store(true)
	}
	return checks
}

// uncounted says which peers a Sentinel that has just started still waits for. Its own connections
// prove nothing: the peers may still be dialling its previous address.
//
// Rule: M-6.
func uncounted(o *status.Overview, age time.Duration) string {
	r := o.Recognition
	hasEnough := age > stragglerTime && r.Confirmed >= o.Needed
	switch {
	case r.Confirmed < r.Required:
		return fmt.Sprintf("counted by %d of the declared Sentinels, including itself, and %d are needed", r.Confirmed, r.Required)
	case r.Awaited > 0 && !hasEnough:
		return fmt.Sprintf("waiting for %d of the running peers to connect to this Sentinel; if that lasts, check announce-ip, DNS and the firewall", r.Awaited)
	}
	return ""
}

// undiscovered says what a Sentinel of that age still waits for. A rolling restart
// continues after one successful probe, so the peers must have replied by then.
func undiscovered(o *status.Overview, age time.Duration) string {
	switch {
	case o.RunID == "" && !o.SDown:
		return "waiting for the first INFO reply"
	case o.PeersAwaited > 0:
		return "waiting for the first reply of each peer"
	case o.Sentinels == 1 && age < helloTime:
		return "waiting for hello messages from peers"
	}
	return ""
}

// rejected fails if the peers' rejections alone leave too few votes. That is a
// configuration error, at which a rolling restart must stop. Peers that are down
// never count: their outage must not take the survivors out of service.
func rejected(o *status.Overview) string {
	if o.PeersRejecting == 0 || o.Voters-o.PeersRejecting >= o.Needed {
		return ""
	}
	return fmt.Sprintf("this Sentinel's credentials are rejected by %d of %d Sentinels, so it cannot get the votes for a failover; "+
		"check sentinel-user and sentinel-pass against the peers' passwords and ACLs", o.PeersRejecting, o.Voters)
}

// each is a check of every master: one good line, or one for each that fails.
func (s *Server) each(ctx context.Context, name string, why func(o *status.Overview) string) []check {
	all, err := s.overviews(ctx)
	if err != nil {
		return []check{{name, err.Error()}}
	}
	return checkEach(all, name, why)
}

func checkEach(all []status.Overview, name string, why func(o *status.Overview) string) (checks []check) {
	for i := range all {
		if text := why(&all[i]); text != "" {
			checks = append(checks, check{name, all[i].Name + ": " + text})
		}
	}
	if checks == nil {
		return []check{{name, ""}}
	}
	return checks
}

func (s *Server) healthz(w http.ResponseWriter, r *http.Request) {
	checks := s.ready(r.Context())
	if s.loop().why != "" { // a query would wait for the stalled loop
		s.probe(w, r, append(checks, check{"core", ErrBusy.Error()}))
		return
	}
	var v status.Vitals
	if err := s.o.Core.Look(r.Context(), func(c *sentinel.Core) { v = c.Vitals() }); err != nil {
		s.probe(w, r, append(checks, check{"core", err.Error()}))
		return
	}
	save, tilt := check{"save", v.SaveError}, check{"tilt", ""}
	if v.Tilt {
		tilt.why = "in TILT mode for " + v.TiltSince.Round(time.Second).String()
	}
	checks = append(checks, save, tilt)
	s.probe(w, r, append(checks, s.each(r.Context(), "masters", func(o *status.Overview) string {
		if o.Ready {
			return ""
		}
		return o.Why
	})...))
}
