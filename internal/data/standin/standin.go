package standin

import (
	"crypto/subtle"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"time"

	"github.com/tidwall/redcon"
)

// Master accepts replicas on a loopback port.
type Master struct {
	// CertFile and KeyFile are those of a replica with tls-replication, which trusts its own certificate.
	CertFile, KeyFile string
	// Password, if set, keeps other local users out.
	Password string
	// Sync replies to PSYNC on a connection that it then owns. replID is "?" if the replica has no position.
	Sync func(conn net.Conn, replID string)
}

// Listen serves replicas until the listener is closed.
func (m Master) Listen() (net.Listener, error) {
	var config *tls.Config
	if m.CertFile != "" {
		pair, err := tls.LoadX509KeyPair(m.CertFile, m.KeyFile)
		if err != nil {
			return nil, err
		}
		config = &tls.Config{Certificates: []tls.Certificate{pair}}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	if config != nil {
		listener = tls.NewListener(listener, config)
	}
	go func() { _ = redcon.Serve(limitedListener{listener}, m.reply, nil, nil) }()
	return listener, nil
}

func (m Master) reply(conn redcon.Conn, command redcon.Command) {
	args := command.Args
	name := strings.ToUpper(string(args[0]))
	if name == "AUTH" && subtle.ConstantTimeCompare(args[len(args)-1], []byte(m.Password)) == 1 {
		conn.SetContext(true)
	}
	switch {
	case m.Password != "" && conn.Context() == nil:
		conn.WriteError("NOAUTH Authentication required.")
	case name != "PSYNC" || len(args) < 2:
		conn.WriteString("OK")
	default:
		unlimited := conn.Detach().NetConn().(*handshakeConn).Conn
		_ = unlimited.SetDeadline(time.Time{}) // it fails only if the connection is closed
		go m.Sync(unlimited, string(args[1]))
	}
}

// A replica's handshake is a few short commands. Any local user can connect, and must not be able
// to make this process buffer more.
const (
	maxHandshakeBytes = 64 << 10
	handshakeTimeout  = time.Minute // the default repl-timeout
)

type limitedListener struct{ net.Listener }

func (l limitedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	_ = conn.SetDeadline(time.Now().Add(handshakeTimeout)) // it fails only if the connection is closed
	return &handshakeConn{conn, io.LimitReader(conn, maxHandshakeBytes)}, nil
}

type handshakeConn struct {
	net.Conn
	limited io.Reader
}

func (c *handshakeConn) Read(p []byte) (int, error) { return c.limited.Read(p) }
