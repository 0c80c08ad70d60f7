package link

import (
	"crypto/tls"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: O-31a.
func TestMismatchNeedsEvidence(t *testing.T) {
	ca := certificate(t, "ca", nil)
	const handshakeRecord = 0x16
	// only serves the connections of one mode, and treats the others like Redis does.
	only := func(usesTLS bool) func(net.Conn) {
		return func(c net.Conn) {
			if usesTLS {
				_ = tls.Server(c, &tls.Config{Certificates: []tls.Certificate{ca}}).Handshake()
				return
			}
			var first [1]byte
			if _, err := c.Read(first[:]); err == nil && first[0] != handshakeRecord {
				_, _ = io.WriteString(c, "-NOAUTH\r\n")
			}
			_, _ = io.Copy(io.Discard, c)
		}
	}
	hung := func(c net.Conn) { _, _ = io.Copy(io.Discard, c) }
	crashing := func(net.Conn) {}
	for _, tc := range []struct {
		name     string
		usesTLS  bool
		serve    func(net.Conn)
		suffix   string // of the reason, until there is evidence
		mismatch string
	}{
		{"hung", true, hung, "Connection timed out during the handshake", ""},
		{"crashing", true, crashing, " during the handshake", ""},
		{"crashing without TLS", false, crashing, "", ""},
		{"plaintext server", true, only(false), "Connection timed out during the handshake", "TLS handshake: TLS mismatch: the server does not use TLS"},
		{"TLS server", false, only(true), "", "TLS mismatch: the server requires TLS"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			var accepted atomic.Int64
			port := server(t, func(c net.Conn) {
				defer c.Close()
				accepted.Add(1)
				tc.serve(c)
			})
			var o Options
			timeout := 5 * time.Second
			if tc.usesTLS {
				o.TLS, timeout = func() *tls.Config { return trusting(ca) }, time.Second
			}
			b, id := newBed(t, o), uint64(0)
			fail := func() string {
				id++
				b.Dial(DialOptions{Link: id, IP: "127.0.0.1", Port: port, Timeout: timeout})
				b.Send(id, 1, [][]string{{"PING"}})
				b.Flush()
				for {
					if ev := b.next(); ev.Kind == Down {
						return ev.Text
					}
				}
			}
			for range probeAfter {
				reason := fail()
				require.NotContains(t, reason, "TLS")
				require.True(t, strings.HasSuffix(reason, tc.suffix), reason)
			}
			require.Eventually(t, func() bool { return accepted.Load() == probeAfter+1 }, 5*time.Second, time.Millisecond, "the probe")
			if tc.mismatch == "" {
				for range probeAfter {
					require.NotContains(t, fail(), "TLS")
				}
				require.LessOrEqual(t, accepted.Load(), int64(id)+1, "only one probe")
				return
			}
			for end := time.Now().Add(5 * time.Second); !strings.HasPrefix(fail(), tc.mismatch); time.Sleep(10 * time.Millisecond) {
				require.True(t, time.Now().Before(end), "the mismatch is not reported")
			}
		})
	}
}
