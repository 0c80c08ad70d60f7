package hostplan

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"path"
	"time"

	"gosentinel/internal/wire/certname"
)

// CheckCertificate checks the certificate in next, if it or the CA changes. name is the one that
// applications verify. peers are the present files of the other ready hosts, with which this host
// must keep working until their turn.
//
// Rule: M-63.
func (f Files) CheckCertificate(next Files, name string, peers []Files, now time.Time) error {
	if !next.DeliversCertificates() {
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

// DeliversCertificates reports whether the Sentinel uses the certificates that apply installs.
func (f Files) DeliversCertificates() bool {
	uses := func(setting, file string) bool { return path.Base(f.Option("sentinel.conf", setting+" ")) == file }
	return uses("tls-cert-file", "tls.crt") && uses("tls-ca-cert-file", "ca.crt")
}

// CheckEndpointChange returns an error if hosts with the old and the new endpoint would reject the installed
// or the next certificate of this host during the rollout.
//
// Rule: B-129.
func (f Files) CheckEndpointChange(next Files, host, from, to string) error {
	if !next.DeliversCertificates() || next.Option("sentinel.conf", certname.MembersComment(nil)) == "" {
		return nil
	}
	for _, files := range []Files{f, next} {
		pair, err := tls.X509KeyPair(files["tls.crt"], files["tls.key"])
		if err != nil {
			continue // the host is new, or CheckCertificate reports it
		}
		names := func(name string) bool { return pair.Leaf.VerifyHostname(name) == nil }
		if !names(host) && !(names(from) && names(to)) {
			return errors.New("hosts with the old and the new endpoint would reject each other's certificates. " +
				"Restore the old endpoint, and first apply certificates that name both endpoints, or each its host")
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
