package proxyd

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"syscall"

	"gosentinel/internal/sys/tlsdiag"
	"gosentinel/internal/wire/resp"
)

// problemKey identifies what fails at a Sentinel. The zero value is the connection.
type problemKey struct {
	request bool
	what    question
	step    int // within a question that takes several commands
}

// problems holds the log message of everything that currently fails at one Sentinel, so that
// each cause is logged once while it lasts.
//
// Rule: P-9.
type problems map[problemKey]string

// unreachable logs why a connection ended before the Sentinel replied.
func (p problems) unreachable(log *slog.Logger, addr string, err error) {
	cause := connectionCause(err)
	if cause == unspecificCause && strings.Contains(p[problemKey{}], "TLS mismatch") {
		return // the server's reset can overtake its TLS alert
	}
	message := "cannot reach Sentinel: " + cause
	if isDeadHost(err) {
		cause = timeoutCause
	}
	if p[problemKey{}] != cause {
		log.Warn(message, "address", addr, "error", err)
	}
	clear(p)
	p[problemKey{}] = cause
}

// replied logs a new kind of error reply, or that the last problem is over.
func (p problems) replied(log *slog.Logger, addr, master string, key problemKey, v resp.Value) {
	failed := len(p) > 0
	delete(p, problemKey{})
	if v.Kind == resp.Error {
		message, cause := replyCause(v.Str, master)
		if !slices.Contains(slices.Collect(maps.Values(p)), cause) {
			log.Warn(message, "address", addr, "error", v.Str)
		}
		p[key] = cause
		return
	}
	if cause, ok := p[key]; ok {
		maps.DeleteFunc(p, func(_ problemKey, other string) bool { return other == cause })
	}
	if failed && len(p) == 0 {
		log.Info("Sentinel is usable again", "address", addr)
	}
}

// isDeadHost reports the two errors between which attempts to reach a dead host alternate, as its ARP lookups fail.
func isDeadHost(err error) bool {
	cause := connectionCause(err)
	return cause == timeoutCause || cause == noRouteCause
}

const (
	unspecificCause = "the connection failed before the first reply"
	timeoutCause    = "timeout"
	noRouteCause    = "no route to its host"
)

// connectionCause names the class of a connection error, without details such as the local port
// that differ between attempts.
func connectionCause(err error) string {
	var timeout net.Error
	switch {
	case tlsdiag.Of(err) != tlsdiag.None:
		return tlsdiag.Of(err).String() + "; check tls-sentinel and the certificates"
	case errors.As(err, new(*net.DNSError)):
		return "its host name does not resolve"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "connection refused"
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &timeout) && timeout.Timeout():
		return timeoutCause
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return noRouteCause
	}
	return unspecificCause
}

// replyCause returns the log message for an error reply, and a text that is equal for replies
// with the same cause.
func replyCause(reply, master string) (message, cause string) {
	switch code, _, _ := strings.Cut(reply, " "); {
	case code == "NOAUTH" || code == "WRONGPASS":
		message = "authentication to Sentinel failed; check sentinel-user and sentinel-pass"
	case strings.Contains(reply, "No such master"):
		message = "unknown master: Sentinel does not monitor " + master + "; check the master option"
	case code == "NOPERM":
		return "permission denied by Sentinel; allow this request in the ACL of the proxy's user", reply
	case code == "DENIED" || strings.HasPrefix(reply, "ERR max number of clients"):
		return "Sentinel refuses the connection", reply
	case strings.HasPrefix(strings.ToLower(reply), "err unknown command"):
		message = "the server lacks a command that the proxy needs; check that this address is a Sentinel"
	default:
		return "Sentinel rejected a request from the proxy", reply
	}
	return message, message
}

// diagnosis names the TLS mismatch behind the failures of one address. It keeps the last result,
// because confirming one takes an extra connection.
type diagnosis struct{ suspected, confirmed tlsdiag.Mismatch }

func (d *diagnosis) explain(ctx context.Context, addr string, err error, usedTLS bool) error {
	if suspected := tlsdiag.Classify(err, usedTLS); suspected != d.suspected || d.confirmed == tlsdiag.None {
		d.suspected, d.confirmed = suspected, tlsdiag.Confirm(ctx, addr, err, usedTLS)
	}
	return d.confirmed.Wrap(err)
}
