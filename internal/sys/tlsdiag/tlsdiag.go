// Package tlsdiag names the TLS mismatch behind a failed connection. Without it,
// a mismatch looks like a dead server: EOF, a reset or a timeout.
package tlsdiag

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"strings"
	"syscall"
	"time"
)

// Mismatch is a difference between the TLS settings of a client and a server.
type Mismatch int

// The mismatches. The two that begin with Maybe have other possible causes, such
// as a stalled server; Confirm decides them.
const (
	None Mismatch = iota
	MaybeServerTLS
	MaybeServerPlaintext
	ServerTLS
	ServerPlaintext
	ServerCertificate
	ClientCertificate
	Parameters
	// Wrap gives these two in place of ServerCertificate and ClientCertificate, because no setting repairs them.
	ServerExpired
	ClientExpired
)

// IsGuess reports whether m rests only on a timeout or a closed connection.
func (m Mismatch) IsGuess() bool { return m == MaybeServerTLS || m == MaybeServerPlaintext }

// String describes the mismatch in a clause that can stand alone. It is "" for None
// and for a guess.
func (m Mismatch) String() string {
	return [...]string{
		ServerTLS:         "TLS mismatch: the server requires TLS, but the connection is plaintext",
		ServerPlaintext:   "TLS mismatch: the server does not use TLS on this port",
		ServerCertificate: "TLS mismatch: the server's certificate is not trusted",
		ClientCertificate: "TLS mismatch: the server requires a client certificate from a CA that it trusts",
		Parameters:        "TLS mismatch: client and server share no protocol version or cipher",
		ServerExpired:     "the server's TLS certificate has expired",
		ClientExpired:     "the server rejects the client's TLS certificate as expired",
	}[m]
}

// Classify returns the mismatch that err indicates. err must have ended a
// connection before the server's first reply; usedTLS is the client's setting.
func Classify(err error, usedTLS bool) Mismatch {
	var op *net.OpError
	if err == nil || errors.As(err, &op) && op.Op == "dial" {
		return None
	}
	closed := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	text := err.Error()
	if !usedTLS {
		switch {
		case strings.Contains(text, `\x15\x03`): // a TLS alert record, quoted by a RESP parser
			return ServerTLS
		case closed:
			return MaybeServerTLS
		}
		return None
	}
	var timeout net.Error
	switch {
	case errors.As(err, new(tls.RecordHeaderError)):
		return ServerPlaintext
	case errors.As(err, new(*tls.CertificateVerificationError)), errors.As(err, new(x509.UnknownAuthorityError)),
		errors.As(err, new(x509.HostnameError)), errors.As(err, new(x509.CertificateInvalidError)):
		return ServerCertificate
	case isAlert(err):
		return ofAlert(text)
	case closed, errors.As(err, &timeout) && timeout.Timeout():
		// A plaintext Redis waits for the end of what it takes for an inline command.
		return MaybeServerPlaintext
	}
	return None
}

// isAlert reports whether the server sent a TLS alert, whose type crypto/tls does not export.
func isAlert(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error"
}

func ofAlert(text string) Mismatch {
	switch {
	case strings.Contains(text, "certificate"):
		return ClientCertificate
	case strings.Contains(text, "protocol version"), strings.Contains(text, "insufficient security"):
		return Parameters
	}
	return None // "handshake failure" has several causes, and the error already names TLS
}

// probeTimeout bounds the extra connection that Confirm makes.
const probeTimeout = time.Second

// Confirm is Classify without the Maybe results: it decides those by connecting to
// the TCP address once more in the other mode. It sends no credentials.
func Confirm(ctx context.Context, address string, err error, usedTLS bool) Mismatch {
	return ConfirmFrom(ctx, new(net.Dialer), address, err, usedTLS)
}

// ConfirmFrom is Confirm with the caller's dialer.
func ConfirmFrom(ctx context.Context, d *net.Dialer, address string, err error, usedTLS bool) Mismatch {
	if m := Classify(err, usedTLS); !m.IsGuess() {
		return m
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return None
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	switch {
	case usedTLS && speaksRESP(conn):
		return ServerPlaintext
	case !usedTLS && speaksTLS(conn):
		return ServerTLS
	}
	return None
}

func speaksRESP(conn net.Conn) bool {
	if _, err := io.WriteString(conn, "*1\r\n$4\r\nPING\r\n"); err != nil {
		return false
	}
	var first [1]byte
	_, err := io.ReadFull(conn, first[:])
	return err == nil && (first[0] == '+' || first[0] == '-')
}

// speaksTLS trusts no certificate: a rejected one, or an alert, is proof enough.
func speaksTLS(conn net.Conn) bool {
	err := tls.Client(conn, &tls.Config{ServerName: "probe.invalid", RootCAs: x509.NewCertPool()}).Handshake()
	return err == nil || Classify(err, true) == ServerCertificate || isAlert(err)
}

// Error is a connection error with the mismatch that caused it.
type Error struct {
	Mismatch Mismatch
	Err      error
}

func (e *Error) Error() string {
	text := e.Mismatch.String() + " (" + e.Err.Error() + ")"
	if e.Mismatch == ServerExpired || e.Mismatch == ClientExpired {
		text += "; renew it, in a group from init with `gosentinel init NAME --renew` and `gosentinel apply NAME`"
	}
	return text
}

func (e *Error) Unwrap() error { return e.Err }

// Wrap returns err with the mismatch named, or err itself for None and for a guess.
func (m Mismatch) Wrap(err error) error {
	var invalid x509.CertificateInvalidError
	switch {
	case m == None, m.IsGuess():
		return err
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired && time.Now().After(invalid.Cert.NotAfter):
		m = ServerExpired // x509 gives the same reason for a certificate that is not valid yet
	case isAlert(err) && strings.Contains(err.Error(), "expired certificate"):
		m = ClientExpired
	}
	return &Error{m, err}
}

// Of returns the mismatch that Wrap attached to err.
func Of(err error) Mismatch {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Mismatch
	}
	return None
}
