package daemon

import (
	"crypto/tls"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

// An address that is in use keeps nothing from starting, and is served as soon as it is
// free. The child ends with the Sentinel.
//
// Rule: P-2, P-110, K-2.24.
func TestProxyWaitsForItsPort(t *testing.T) {
	taken, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", freePort(t)))
	require.NoError(t, err)
	addr := taken.Addr().String()
	dir, path, port := writeConf(t, "#gosentinel proxy app listen "+addr, "#gosentinel proxy app master unknown")
	c := start(t, ourselves(dir, path, "--gosentinel-proxy", "app", "hold", "0"))
	c.awaitLine("# Proxy app: cannot open the listening socket; retrying: listen: listen tcp " + addr + ": bind: address already in use")
	require.Equal(t, "+PONG", call(t, "tcp", fmt.Sprintf("127.0.0.1:%d", port), "PING"))

	require.NoError(t, taken.Close())
	c.awaitLine(" serves " + addr)
	require.Equal(t, "-LOADING gosentinel: no master available for 'unknown'; command not executed", call(t, "tcp", addr, "SET a b"))
	proxy := func(words ...string) string {
		v, err := testbed.Do(fmt.Sprintf("127.0.0.1:%d", port), "", append([]string{"SENTINEL", "PROXY"}, words...)...)
		if err != nil {
			return err.Error()
		}
		return v.Str + strings.Join(testbed.Texts(v), " ") + strconv.Itoa(len(v.Elems))
	}
	require.Equal(t, "1", proxy())
	require.Contains(t, proxy("app"), "id app listen "+addr+" name unknown state no master is known ")
	require.Equal(t, "ERR No such proxy", proxy("none"))
	require.Equal(t, "ERR Unknown SENTINEL PROXY action. Use HOLD <milliseconds> or RESUME", proxy("app", "PING"))
	require.Equal(t, "OK0", proxy("app", "HOLD", "10"))
	require.Equal(t, "OK0", proxy("app", "RESUME"))
	c.signal(syscall.SIGTERM)
	require.Zero(t, c.wait())
	_, err = net.Dial("tcp", addr)
	require.ErrorIs(t, err, syscall.ECONNREFUSED)
}

// A second address that is in use does not delay serving the first, and is served as soon as it is
// free.
//
// Rule: P-2.
func TestProxyServesWithoutItsOtherPort(t *testing.T) {
	taken, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", freePort(t)))
	require.NoError(t, err)
	addr, other := fmt.Sprintf("127.0.0.1:%d", freePort(t)), taken.Addr().String()
	dir, path, _ := writeConf(t, "#gosentinel proxy app listen "+addr, "#gosentinel proxy app master unknown", "#gosentinel proxy app hold 0",
		"#gosentinel proxy app read-only-listen "+other)
	c := start(t, ourselves(dir, path))
	c.awaitLine("# Proxy app: cannot listen on " + other + ", read-only; retrying")
	refusal := "-LOADING gosentinel: no master available for 'unknown'; command not executed"
	require.Equal(t, refusal, call(t, "tcp", addr, "GET a"))
	require.NoError(t, taken.Close())
	c.awaitLine("* Proxy app: listening on " + other + ", read-only")
	require.Equal(t, refusal, call(t, "tcp", other, "GET a"))
	c.signal(syscall.SIGTERM)
	require.Zero(t, c.wait())
}

// Who serves an address hears of another password of the Sentinels, and of another certificate.
//
// Rule: P-3, P-8.
func TestProxyHearsOfChanges(t *testing.T) {
	files := t.TempDir()
	cert, key := filepath.Join(files, "cert"), filepath.Join(files, "key")
	a := newAuthority(t)
	a.issue(7, cert, key)
	secure := fmt.Sprintf("127.0.0.1:%d", freePort(t))
	dir, path, port := writeConf(t, "requirepass one", "#gosentinel proxy app listen "+fmt.Sprintf("127.0.0.1:%d", freePort(t)), "#gosentinel proxy app master mm",
		"#gosentinel proxy app tls-listen "+secure, "#gosentinel proxy app tls-auth-clients no",
		"#gosentinel proxy app tls-cert-file "+cert, "#gosentinel proxy app tls-key-file "+key)
	c := start(t, ourselves(dir, path))
	c.awaitLine("Proxy app: listening on " + secure)
	pass := "one"
	do := func(words ...string) resp.Value {
		t.Helper()
		v, err := testbed.Do(fmt.Sprintf("127.0.0.1:%d", port), pass, words...)
		require.NoError(t, err)
		return v
	}
	reached := func() {
		t.Helper()
		require.NoError(t, testbed.Until(patience, func() error {
			if n := reply.FieldsOf(do("SENTINEL", "PROXY", "app"))["connected-sentinels"]; n != "1" {
				return fmt.Errorf("%s Sentinels are reached", n)
			}
			return nil
		}))
	}
	reached()
	do("ACL", "SETUSER", "default", ">two")
	do("SENTINEL", "CONFIG", "SET", "sentinel-pass", "two")
	c.awaitLine("Proxy app: configuration reloaded")
	do("ACL", "SETUSER", "default", "<one")
	pass = "two"
	require.EqualValues(t, 1, do("CLIENT", "KILL", "TYPE", "pubsub").Int, "that of the proxy")
	reached()

	a.issue(8, cert, key)
	require.NoError(t, testbed.Until(patience, func() error {
		conn, err := tls.Dial("tcp", secure, &tls.Config{InsecureSkipVerify: true}) // who it is, is the question
		if err != nil {
			return err
		}
		defer conn.Close()
		if n := conn.ConnectionState().PeerCertificates[0].SerialNumber.Int64(); n != 8 {
			return fmt.Errorf("it has certificate %d", n)
		}
		return nil
	}))
	c.signal(syscall.SIGTERM)
	require.Zero(t, c.wait())
}
