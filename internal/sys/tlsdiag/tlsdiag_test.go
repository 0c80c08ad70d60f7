package tlsdiag

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestClassify(t *testing.T) {
	alert := func(text string) error { return &net.OpError{Op: "remote error", Err: errors.New(text)} }
	for _, tc := range []struct {
		err     error
		usedTLS bool
		want    Mismatch
	}{
		{nil, true, None},
		{io.EOF, false, MaybeServerTLS},
		{&net.OpError{Op: "read", Err: syscall.ECONNRESET}, false, MaybeServerTLS},
		{fmt.Errorf("cannot parse %q", "\x15\x03\x01"), false, ServerTLS},
		{os.ErrDeadlineExceeded, false, None},
		{os.ErrDeadlineExceeded, true, MaybeServerPlaintext},
		{&net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}, true, None},
		{syscall.ECONNREFUSED, true, None},
		{tls.RecordHeaderError{}, true, ServerPlaintext},
		{fmt.Errorf("verify: %w", x509.UnknownAuthorityError{}), true, ServerCertificate},
		{alert("tls: certificate required"), true, ClientCertificate},
		{alert("tls: protocol version not supported"), true, Parameters},
	} {
		require.Equal(t, tc.want, Classify(tc.err, tc.usedTLS), "%v", tc.err)
		if tc.want.IsGuess() {
			require.Equal(t, tc.err, tc.want.Wrap(tc.err), "a guess is never reported")
		} else {
			require.Equal(t, tc.want, Of(tc.want.Wrap(tc.err)))
		}
	}
}

// A server that closes every connection, such as a port forwarder without a backend, is no TLS server.
func TestConfirmNeedsProof(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_ = conn.Close()
		}
	}()
	require.Equal(t, None, Confirm(t.Context(), l.Addr().String(), io.EOF, false))
	require.Equal(t, None, Confirm(t.Context(), l.Addr().String(), io.EOF, true))
}
