package connerr

import (
	"strings"
	"time"

	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/status"
)

// PersistsAfter is how far apart two errors must be, with no valid reply between them, to be
// reported for an instance that has worked before. It keeps a transient error out of the status.
const PersistsAfter = 2 * time.Second

// Failure is the last error of a command connection. It is the zero value from a valid PING reply
// until the next error.
//
// Rule: O-31a.
type Failure struct {
	Fault  status.ConnectionFault
	Text   string
	Since  time.Duration // the first error since the last valid reply
	Offset int64         // the replication offset in a master's first INFO after MISCONF; 0 = none

	lastAt    time.Duration
	isLogged  bool
	isMisconf bool
}

// Unresolved is the failure of an instance whose host name has never resolved.
func Unresolved(now time.Duration) Failure {
	return Failure{Fault: status.FaultDNS, Text: "its host name does not resolve", Since: now, lastAt: now}
}

// Record replaces the last error.
func (f *Failure) Record(now time.Duration, fault status.ConnectionFault, text string) {
	if f.Fault == "" {
		f.Since = now
	}
	f.Fault, f.Text, f.lastAt = fault, text, now
	f.isMisconf = strings.HasPrefix(text, "MISCONF") // the error code of a server's reply
}

// RecordEnd records the end of a connection that has had no reply.
func (f *Failure) RecordEnd(now time.Duration, end End) {
	if !end.Reason.isHandshakeTimeout {
		f.Record(now, end.fault(), problems.PrintableReason(end.Reason.Text))
		return
	}
	// Without TLS, a hung server has an open connection and no error. It gets the same diagnosis with TLS.
	if !f.Fault.IsErrorReply() {
		*f = Failure{}
	}
}

// RecordConnected forgets an error that a new connection disproves.
func (f *Failure) RecordConnected() {
	if f.isUnreachable() || f.Fault == status.FaultLocal {
		*f = Failure{}
	}
}

func (f *Failure) isUnreachable() bool {
	return f.Fault == status.FaultRefused || f.Fault == status.FaultNetwork
}

// Persists reports whether errors have recurred for PersistsAfter.
func (f *Failure) Persists() bool { return f.lastAt-f.Since >= PersistsAfter }

// IsUnresponsive reports whether the error suggests that the instance itself is not running or not reachable.
func (f *Failure) IsUnresponsive() bool {
	return f.Fault != "" && f.Fault != status.FaultLocal && !f.Fault.IsErrorReply()
}

// RejectsWrites reports whether the error is MISCONF. Unlike BUSY and NOAUTH, it does not apply to INFO.
func (f *Failure) RejectsWrites() bool { return f.isMisconf }

// MarkUnreachableLogged returns true once if the port stays closed or the host unreachable.
// The other faults are logged by End.Note and ErrorReply.Note.
func (f *Failure) MarkUnreachableLogged() (shouldLog bool) {
	if f.isLogged || !f.isUnreachable() || !f.Persists() {
		return false
	}
	f.isLogged = true
	return true
}

// Advice returns what an operator should do about a fault of a server or a peer.
func Advice(fault status.ConnectionFault, isPeer bool) string {
	switch fault {
	case status.FaultDNS:
		return "check the host name and the DNS resolver of the Sentinel's host"
	case status.FaultRefused:
		return "check that it is running, that the port is correct, and that its bind setting includes this address"
	case status.FaultNetwork:
		return "check the address, the route to its host and the firewall"
	case status.FaultLocal:
		return "check the Sentinel's file descriptor limit, memory and bind-source-addr"
	case status.FaultTLS:
		return "compare the Sentinel's tls-replication setting, CA certificates and expected certificate names with that port"
	case status.FaultClosed:
		return "check that the port belongs to this server, and read its log"
	case status.FaultProtected:
		return "give it a password, because protected mode accepts only loopback clients without one"
	case status.FaultAuth:
		if isPeer {
			return "set sentinel-user and sentinel-pass to a login that it accepts"
		}
		return "set auth-user and auth-pass to a login that it accepts"
	}
	return "correct the cause of that error on the server"
}
