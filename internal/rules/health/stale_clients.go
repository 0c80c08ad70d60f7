package health

import "time"

// clientConnectTime is how long a client may take to connect to the address that it was given.
const clientConnectTime = 500 * time.Millisecond

// StaleClients tracks the clients that may still be connected to a former master. The zero value means that there
// are none. Conn identifies a connection to that server, and its zero value none.
//
// The demotion of a master disconnects its clients, but a Sentinel that has not learned of the
// change yet sends them back. A client that does not check the role then stays on a replica and
// gets -READONLY. So the clients of a former master are disconnected once more after the last
// Sentinel has stopped announcing it.
//
// Rule: B-734.
type StaleClients[Conn comparable] struct {
	isPending bool
	since     time.Duration // when a Sentinel last stopped announcing the server as the master
	sentOn    Conn          // the connection that carried CLIENT KILL
}

// Expect schedules a disconnection, because a Sentinel has announced the server as the master until now.
func (s *StaleClients[Conn]) Expect(now time.Duration) {
	*s = StaleClients[Conn]{isPending: true, since: now}
}

// Cancel drops a pending disconnection.
func (s *StaleClients[Conn]) Cancel() { *s = StaleClients[Conn]{} }

// IsPending reports whether a disconnection is scheduled, and not known to have been executed.
func (s *StaleClients[Conn]) IsPending() bool { return s.isPending }

// Age is the time since a Sentinel last stopped announcing the server.
func (s *StaleClients[Conn]) Age(now time.Duration) time.Duration { return now - s.since }

// Disconnected records that the server lost all its clients at the given time. That cancels a pending
// disconnection, unless a client that was given the old address may have connected afterwards.
func (s *StaleClients[Conn]) Disconnected(at time.Duration) {
	if at >= s.since+clientConnectTime {
		s.Cancel()
	}
}

// Sent records the connection that carries CLIENT KILL.
func (s *StaleClients[Conn]) Sent(on Conn) { s.sentOn = on }

// Observe takes the uptime from an INFO reply that was requested at queriedAt, and reports whether CLIENT KILL has yet
// to be sent on that connection. killedAt is when this Sentinel last sent it.
func (s *StaleClients[Conn]) Observe(on Conn, queriedAt, uptime, killedAt time.Duration) bool {
	if uptime > 0 {
		s.Disconnected(queriedAt - uptime)
	}
	isExecuted := s.sentOn == on && queriedAt > killedAt
	if isExecuted {
		s.Cancel()
	}
	return s.isPending && s.sentOn != on
}

// HasSettled reports whether a disconnection would now reach every client, and let the Sentinels return immediately. A
// Sentinel reconnects immediately only if its connection, opened at connectedAt, is a ping period old.
func (s *StaleClients[Conn]) HasSettled(now, connectedAt, pingPeriod time.Duration) bool {
	return now-max(s.since, connectedAt) >= max(pingPeriod, clientConnectTime)
}
