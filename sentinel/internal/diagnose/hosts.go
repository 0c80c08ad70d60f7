package diagnose

import (
	"cmp"
	"time"

	"gosentinel/internal/rules/advice"
)

// This file has the findings about what only a Sentinel itself can see: its disk, its certificate and its
// embedded proxies. Sentinels share these facts, so that each reports the faults of every host.
//
// Rule: O-147.

const (
	// certificateNotice is the threshold of the alert CertificateExpires.
	certificateNotice = 14 * 24 * time.Hour
	// Tools that renew short-lived certificates do so with a third of the lifetime left. Waiting for
	// the last fifth keeps such a certificate from being a permanent problem.
	certificateNoticeDivisor = 5
)

// Certificate is the validity of a TLS certificate in Unix milliseconds. It is zero if there is none.
// Peers exchange it as JSON.
type Certificate struct{ NotBefore, NotAfter int64 }

// ExpiresSoon is also true once the certificate has expired.
//
// Rule: O-143.
func (c Certificate) ExpiresSoon(wallMS int64) bool {
	notice := min(certificateNotice.Milliseconds(), (c.NotAfter-c.NotBefore)/certificateNoticeDivisor)
	return c != (Certificate{}) && c.NotAfter-wallMS <= notice
}

// HasExpired reports whether there is a certificate, and it is no longer valid.
func (c Certificate) HasExpired(wallMS int64) bool {
	return c != (Certificate{}) && c.NotAfter < wallMS
}

// Host is the state of one Sentinel's process.
type Host struct {
	// Subject is the peer. For this Sentinel, it is the master in a Snapshot and zero in Self.
	Subject Subject
	// Name is the host name or IP address, or "" if it is unknown.
	Name string
	// SaveError says why the Sentinel cannot save its state, or is "".
	SaveError   string
	Certificate Certificate
	// Renewal is the group whose tools renew the certificate.
	Renewal        advice.Group
	FailingProxies []FailingProxy
}

// FailingProxy is an embedded proxy that does not serve its clients, although the master could.
type FailingProxy struct {
	ID   string
	Port int // 0 if it listens only on Unix sockets
	// Step is "" if the proxy has no advice of its own.
	Cause, Step string
	// IsLocal says that the fault is the proxy's own.
	IsLocal bool
}

// Self has the facts about this Sentinel, which affect each of its masters.
type Self struct {
	Host
	WallMS                        int64
	SignsHellos, AcceptsAnonymous bool
}

// Findings returns what holds now, or nil.
func (s *Self) Findings() (found List) {
	s.findSaveError(&found)
	if s.SignsHellos && s.AcceptsAnonymous {
		found.Add(CodeOpenPort, s.Subject, "this Sentinel accepts commands without a password, so the hello secret does not protect it").Advise("Require authentication")
	}
	s.findExpiringCertificate(&found, s.WallMS)
	return found
}

// findHostProblems reports the proxies of all hosts, and the peers' own problems. In a cluster, the first shard has the latter.
func (s *Snapshot) findHostProblems(found *List) {
	for k := range s.Hosts {
		h := &s.Hosts[k]
		if !h.Certificate.HasExpired(s.WallMS) { // tls-expiry has the cause and the step
			h.findFailingProxies(found, s.Group)
		}
		if h.Subject.Role == RolePeer && s.LeadsFamily { // Self has this Sentinel's own
			h.findSaveError(found)
			h.findExpiringCertificate(found, s.WallMS)
		}
	}
}

func (h *Host) findSaveError(found *List) {
	if h.SaveError != "" {
		found.Add(CodeNotSaved, h.Subject, "the Sentinel cannot save its state: %s", h.SaveError)
	}
}

func (h *Host) findExpiringCertificate(found *List, wallMS int64) {
	if !h.Certificate.ExpiresSoon(wallMS) {
		return
	}
	verb := "expires"
	if h.Certificate.HasExpired(wallMS) {
		verb = "expired"
	}
	date := time.UnixMilli(h.Certificate.NotAfter).UTC().Format("2006-01-02 at 15:04 UTC")
	found.Add(CodeTLSExpiry, h.Subject, "the TLS certificate %s on %s, and new connections fail from then on", verb, date).Advise("%s", h.Renewal.Renew())
}

// Rule: O-146.
func (h *Host) findFailingProxies(found *List, group advice.Group) {
	for _, p := range h.FailingProxies {
		defaultStep := group.ProxyLog(h.Name)
		if p.IsLocal {
			defaultStep = group.RestartProxy(h.Name)
		}
		f := found.Add(CodeProxyError, h.Subject, "the proxy %s does not serve its clients: %s", p.ID, p.Cause)
		f.Step = cmp.Or(p.Step, defaultStep)
		if h.Name != "" {
			f.ProxyHost, f.ProxyPort = h.Name, p.Port
		}
	}
}
