package testbed

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"time"
)

// TLSSession is what a client without a certificate keeps from one visit to a server's client port.
type TLSSession struct {
	version uint16
	state   *tls.ClientSessionState
}

// TakeTLSSessions returns a session of TLS 1.2 and one of TLS 1.3.
func TakeTLSSessions(address string) ([]*TLSSession, error) {
	sessions := []*TLSSession{{version: tls.VersionTLS12}, {version: tls.VersionTLS13}}
	for _, s := range sessions {
		err := s.Ping(address)
		if err != nil {
			return nil, err
		}
		if s.state == nil {
			return nil, errors.New(address + " has issued no TLS session")
		}
	}
	return sessions, nil
}

// Get implements tls.ClientSessionCache.
func (s *TLSSession) Get(string) (*tls.ClientSessionState, bool) { return s.state, s.state != nil }

// Put keeps the first session, even after a server has rejected it.
func (s *TLSSession) Put(_ string, state *tls.ClientSessionState) {
	if s.state == nil {
		s.state = state
	}
}

func (s *TLSSession) connect(address string) (*tls.Conn, error) {
	conn, err := net.DialTimeout("tcp", address, startPatience)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{InsecureSkipVerify: true, ClientSessionCache: s, MaxVersion: s.version}
	return tls.Client(conn, config), conn.SetDeadline(time.Now().Add(startPatience))
}

// Ping offers the session to a client port, and returns nil after any reply.
func (s *TLSSession) Ping(address string) error {
	conn, err := s.connect(address)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Write([]byte("PING\r\n"))
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	return err
}

// OpensBus offers the session to a cluster bus, and reports whether the connection stays open. It sends no message.
func (s *TLSSession) OpensBus(address string) (bool, error) {
	conn, err := s.connect(address)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	if conn.Handshake() != nil {
		return false, nil
	}
	// In a full handshake of TLS 1.3, the rejection comes later. A resumed one has already passed the check.
	if conn.ConnectionState().DidResume {
		_ = conn.SetDeadline(time.Now().Add(100 * time.Millisecond))
	}
	_, err = conn.Read(make([]byte, 1))
	return errors.Is(err, os.ErrDeadlineExceeded), nil
}
