package web

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/sys/httpserve"
	"gosentinel/sentinel/event"
)

// listen serves on loopback without timeouts, so that only eviction can free a
// connection. It returns a function that connects and sends text.
func (b *bed) listen(config *tls.Config) (send func(text string) net.Conn) {
	b.http.ReadTimeout, b.http.WriteTimeout, b.http.IdleTimeout = 0, 0, 0
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(b.t, err)
	if config != nil {
		ln = tls.NewListener(ln, TLS(config))
	}
	go func() { _ = b.Serve(ln) }()
	b.t.Cleanup(b.Close)
	return func(text string) net.Conn {
		conn, err := net.Dial("tcp", ln.Addr().String())
		require.NoError(b.t, err)
		b.t.Cleanup(func() { conn.Close() })
		require.NoError(b.t, conn.SetDeadline(time.Now().Add(patience)))
		_, _ = io.WriteString(conn, text) // the connection may already be evicted
		return conn
	}
}

func readResponse(t *testing.T, conn net.Conn) *http.Response {
	r, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	return r
}

const getLivez = "GET /livez HTTP/1.1\r\nHost: x\r\n"

// Rule: O-14.
func TestStalledClientsDoNotStarveProbes(t *testing.T) {
	const getEvents = "GET /api/v1/events HTTP/1.1\r\nHost: x\r\n\r\n"
	for name, request := range map[string]string{
		"no request":     "",
		"slow headers":   getLivez,
		"absent body":    getLivez + "Content-Length: 10\r\n\r\n",
		"chunked body":   "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nab",
		"expect":         getLivez + "Content-Length: 10\r\nExpect: 100-continue\r\n\r\n",
		"unknown expect": getLivez + "Content-Length: 10\r\nExpect: other\r\n\r\n",
		"options":        "OPTIONS * HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n",
		"idle":           getLivez + "\r\n",
		"never reads":    "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n",
		"streams":        getEvents,
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, func(o *Options) {
				o.Access = allowAll{}
				o.Metrics = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					_ = httpserve.Conn(r).(*net.TCPConn).SetWriteBuffer(4096)
					for chunk, err := make([]byte, 64<<10), error(nil); err == nil; {
						_, err = w.Write(chunk)
					}
				})
			})
			send := b.listen(nil)
			stream := bufio.NewScanner(readResponse(t, send(getEvents)).Body)
			for range httpserve.MaxConnections + 20 {
				send(request)
			}
			require.Equal(t, http.StatusOK, readResponse(t, send(getLivez+"\r\n")).StatusCode)
			b.Event(event.Event{Name: "+sdown"})
			follow(t, stream, "event") // the oldest connection, but a stream is not evicted
		})
	}
}

type allowAll struct{}

func (allowAll) Permit(*http.Request, ...[]string) error { return nil }

func (allowAll) Admit(*http.Request, func(), ...[]string) (func(), error) { return func() {}, nil }

// Rule: O-14.
func TestStalledHandshakesDoNotStarveProbes(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	send := newBed(t, nil).listen(certified.TLS)
	for range httpserve.MaxConnections + 20 {
		send("\x16\x03\x01\x02\x00\x01") // the start of a ClientHello
	}
	config := certified.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	config.ServerName, config.NextProtos = "127.0.0.1", []string{"h2", "http/1.1"}
	conn := tls.Client(send(""), config)
	_, err := io.WriteString(conn, getLivez+"\r\n")
	require.NoError(t, err)
	require.Equal(t, "http/1.1", conn.ConnectionState().NegotiatedProtocol)
	require.Equal(t, http.StatusOK, readResponse(t, conn).StatusCode)
}

// Rule: O-14.
func TestResponseDoesNotWaitForTheBody(t *testing.T) {
	b := newBed(t, nil)
	require.Equal(t, []time.Duration{httpserve.ReadTimeout, httpserve.WriteTimeout}, []time.Duration{b.http.ReadTimeout, b.http.WriteTimeout})
	send := b.listen(nil)
	for _, header := range []string{"Content-Length: 10", "Transfer-Encoding: chunked", "Content-Length: 10\r\nExpect: 100-continue"} {
		r := readResponse(t, send(getLivez+header+"\r\n\r\n"))
		require.Equal(t, http.StatusOK, r.StatusCode)
		require.True(t, r.Close)
	}
}
