package hostplan

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"path"
	"time"
)

// CheckCertificate checks the certificate in next, if it or the CA changes. name is the one that
// applications verify. peers are the present files of the other ready hosts, with which this host
// must keep working until their turn.
//
// Rule: M-63.
func (f Files) CheckCertificate(next Files, name string, peers []Files, now time.Time) error {
	uses := func(setting, file string) bool { return path.Base(next.Option("sentinel.conf", setting+" ")) == file }
	if !uses("tls-cert-file", "tls.crt") || !uses("tls-ca-cert-file", "ca.crt") {
		return nil // the group has no TLS, or another tool delivers these files
	}
	if bytes.Equal(f["tls.crt"], next["tls.crt"]) && bytes.Equal(f["ca.crt"], next["ca.crt"]) {
		return nil
	}
	err := next.trusts(next, name, now)
	if err != nil {
		return fmt.Errorf("tls.crt would be rejected: %w; replace it, or run init --renew and apply in a directory that has private/ca.key", err)
	}
	for _, peer := range peers {
		if peer.trusts(peer, "", now) != nil {
			continue // only its open connections still work, so the change is its repair
		}
		if peer.trusts(next, "", now) != nil || next.trusts(peer, "", now) != nil {
			return errors.New("hosts with the old and the new certificates would reject each other. " +
				"Change the CA in three steps with apply after each: add the new CA to private/ca.crt, replace the certificates, delete the old CA. " +
				"If this host is being added, apply once with --skip for it first")
		}
	}
	return nil
}

// trusts verifies the certificate of other with the CA certificates in f.
func (f Files) trusts(other Files, name string, now time.Time) error {
	pair, err := tls.X509KeyPair(other["tls.crt"], other["tls.key"])
	if err != nil {
		return err
	}
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), DNSName: name, CurrentTime: now}
	options.Roots.AppendCertsFromPEM(f["ca.crt"])
	options.Intermediates.AppendCertsFromPEM(other["tls.crt"])
	_, err = pair.Leaf.Verify(options)
	if err != nil || other.Option("sentinel.conf", "tls-client-cert-file ") != "" {
		return err
	}
	options.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	_, err = pair.Leaf.Verify(options)
	if err != nil {
		return errors.New("it lacks the extended key usage clientAuth, which the hosts need to connect to each other")
	}
	return nil
}
