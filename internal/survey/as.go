package survey

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
)

// As returns an Asker that reaches nodes as a does, but logs in as another user. If the password is
// "", it does not log in.
func (a *Asker) As(user, password string) *Asker {
	o := a.options
	o.User, o.Password = user, password
	return New(o)
}

// Certificate returns the certificate that a node presents. It returns nil and no error if TLS is not
// in use or the node is unreachable. An error says why the certificate is not accepted.
func (a *Asker) Certificate(ctx context.Context, address string) (*x509.Certificate, error) {
	if a.options.TLS == nil {
		return nil, nil
	}
	ctx, stop := context.WithTimeout(ctx, 2*patience)
	defer stop()
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, nil
	}
	defer conn.Close()
	config := a.options.TLS.Clone()
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(address)
	}
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return secure.ConnectionState().PeerCertificates[0], nil
}
