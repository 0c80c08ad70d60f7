package proxy

import (
	"crypto/tls"
	"net"
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// TLS on all three sides: clients, the Sentinel and the master, which is seen from here at
// another port than the Sentinel names.
//
// Rule: P-10, P-100.
func TestTLS(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	cert, key := fixture.Certificate(t)
	files := []string{"tls-cert-file " + cert, "tls-key-file " + key, "tls-ca-cert-file " + cert}
	masterPort, sentinelPort, port := strconv.Itoa(bed.Port()), strconv.Itoa(bed.Port()), strconv.Itoa(bed.Port())
	r, err := bed.Redis("redis", testbed.RedisOptions{Lines: append(files, "tls-port "+masterPort)})
	require.NoError(t, err)
	_, err = bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: append(files, "tls-port "+sentinelPort,
		"sentinel monitor mm 127.0.0.1 "+strconv.Itoa(r.Port)+" 1")})
	require.NoError(t, err)
	d := open(t, bed, nil, "127.0.0.1:"+sentinelPort, "--hold", longest, "--tls-listen", "127.0.0.1:"+port, "--map", r.Addr(), "127.0.0.1:"+masterPort,
		"--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert, "--tls-master", "yes", "--tls-sentinel", "yes")

	plain := d.client(t)
	require.Equal(t, "OK", text(t, plain, "SET", "key", "value"))
	pair, err := tls.LoadX509KeyPair(cert, key)
	require.NoError(t, err)
	config := &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true} // who the server is, is not the question
	secure, err := tls.DialWithDialer(&net.Dialer{Timeout: patience}, "tcp", "127.0.0.1:"+port, config)
	require.NoError(t, err)
	defer secure.Close()
	_, err = secure.Write(resp.AppendCommand(nil, "GET", "key"))
	require.NoError(t, err)
	answer := make([]byte, len("$5\r\nvalue\r\n"))
	_, err = secure.Read(answer)
	require.NoError(t, err)
	require.Equal(t, "$5\r\nvalue\r\n", string(answer))

	text(t, plain, "CONFIG", "SET", "port", "0") // it is still reachable over TLS
	require.Equal(t, "value", text(t, plain, "GET", "key"))
	anonymous, err := tls.DialWithDialer(&net.Dialer{Timeout: patience}, "tcp", "127.0.0.1:"+port, &tls.Config{InsecureSkipVerify: true})
	if err == nil { // with TLS 1.3 the refusal comes behind the handshake
		_, err = anonymous.Read(answer)
	}
	require.Error(t, err, "it has no certificate")
	require.NotErrorIs(t, err, os.ErrDeadlineExceeded)
}
