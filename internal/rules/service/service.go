// Package service decides from a proxy's own reports whether it has lastingly failed to serve its clients.
package service

import "time"

const (
	// lastsFor is twice the longest pause of a failover with the defaults of init, so that no
	// failover, switchover or restart is reported.
	lastsFor = 15 * time.Second
	// ErrorsExpireAfter ends a failure that only errors have shown, once clients have stopped trying.
	// It exceeds the default hold, after which a single client gets its next error.
	ErrorsExpireAfter = 15 * time.Second
)

// Failure is why a proxy does not serve, and what the operator can do. The zero value is none.
type Failure struct {
	// Step is "" if it depends on the deployment, which only the Sentinel knows.
	Cause, Step string
	// IsPartial says that some clients may still be served.
	IsPartial bool
	// IsLocal says that the fault is the proxy's own, so that no outage of the servers explains it.
	IsLocal bool
	// Server is the address of the server that does not reply or cannot be used, or "".
	Server string
}

// Sample is one report of a proxy. The counters start again with each proxy process.
type Sample struct {
	// Failure is a condition that keeps the proxy from serving now.
	Failure Failure
	// Served counts the requests that a server has replied to.
	Served uint64
	// IsHolding says that requests are waiting for a server that can take them.
	IsHolding bool
	// Unserved counts the requests that got an error or were abandoned because no server could take them.
	Unserved uint64
	// LastError is the latest such error, and LastServer the server that its request needed, or "".
	LastError, LastServer string
	// Silence is how long that server, or every server if it is unknown, has carried no request.
	Silence time.Duration
}

// Monitor follows the samples of one proxy. The zero value is ready to use.
type Monitor struct {
	previous Sample
	failure  Failure
	// firstAt and lastAt are the times of the first and the latest evidence for it.
	firstAt, lastAt time.Duration
	// errorsUntil is when the clients' latest error expires.
	errorsUntil time.Duration
}

// Observe takes a sample, and returns the failure if it has lasted.
//
// Rule: O-146.
func (m *Monitor) Observe(now time.Duration, s Sample) Failure {
	previous := m.previous
	m.previous = s
	if s.Unserved > previous.Unserved {
		m.errorsUntil = now + ErrorsExpireAfter
	}
	// At maxclients, a blocking command can fail while the shared connections still carry writes.
	getsOnlyErrors := now < m.errorsUntil && s.Silence >= lastsFor
	switch {
	case s.Failure.Cause != "":
		isSameServer := s.Failure.Server == "" || s.LastServer == "" || s.Failure.Server == s.LastServer
		s.Failure.IsPartial = s.Failure.IsPartial && (!getsOnlyErrors || !isSameServer)
		m.note(now, s.Failure)
	case s.Unserved > previous.Unserved:
		m.note(now, Failure{Cause: "its requests fail: " + s.LastError, IsPartial: !getsOnlyErrors, Server: s.LastServer})
	case previous.Failure.Cause != "":
		m.failure = Failure{} // the condition has ended
	case s.Served != previous.Served && !s.IsHolding:
		m.failure = Failure{} // it has served clients, and not only a PING while writes wait
	case now-m.lastAt >= ErrorsExpireAfter:
		m.failure = Failure{}
	}
	if m.lastAt-m.firstAt < lastsFor {
		return Failure{}
	}
	return m.failure
}

// IsFailing reports whether there is evidence of a failure, even if that has not lasted yet.
func (m *Monitor) IsFailing() bool { return m.failure.Cause != "" }

func (m *Monitor) note(now time.Duration, failure Failure) {
	if !m.IsFailing() {
		m.firstAt = now
	}
	m.failure, m.lastAt = failure, now
}
