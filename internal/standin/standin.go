package standin

import (
	"crypto/subtle"
	"crypto/tls"
	"net"
	"strings"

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
	go func() { _ = redcon.Serve(listener, m.reply, nil, nil) }()
	return listener, nil
}

func (m Master) reply(conn redcon.Conn, command redcon.Command) {
	args := command.Args
	name := strings.ToUpper(string(args[0]))
	if name == "AUTH" && subtle.ConstantTimeCompare(args[len(args)-1], []byte(m.Password)) == 1 {
		conn.SetContext(true)
	}
	switch {
	case name != "PSYNC" || len(args) < 2:
		conn.WriteString("OK")
	case m.Password != "" && conn.Context() == nil:
		conn.WriteError("NOAUTH Authentication required.")
	default:
		go m.Sync(conn.Detach().NetConn(), string(args[1]))
	}
}
