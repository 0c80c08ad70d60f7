package survey

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"strings"

	"gosentinel/internal/sys/tlsconf"
)

// As returns an Asker that reaches nodes as a does, but logs in as another user. If the password is
// "", it does not log in.
func (a *Asker) As(user, password string) *Asker {
	o := a.options
	o.User, o.Password = user, password
	return New(o)
}

// NoteReplicas takes a reply to SENTINEL REPLICAS, before any of them gets a password.
//
// Rule: B-127.
func (o Options) NoteReplicas(replicas []Fields) {
	for _, r := range replicas {
		// An attempt to connect counts as a connection, and only a server that has replied has a run ID.
		flags := r["flags"]
		o.Certificates.NoteReplica(r.Address(), r["runid"] != "" && !strings.Contains(flags, "disconnected") && !strings.Contains(flags, "s_down"))
	}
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
	secure := tls.Client(conn, tlsconf.ForAddress(a.options.TLS, address))
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return secure.ConnectionState().PeerCertificates[0], nil
}
