package bootstrap

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"time"
)

const (
	caOrganization = "gosentinel CA"
	caYears        = 20
	// minCAYears is the validity that a CA must have left to issue a certificate.
	minCAYears = 2
	// clockSkew backdates certificates for hosts whose clocks are behind.
	clockSkew = 24 * time.Hour
)

// keyPair is a certificate and its key in PEM.
type keyPair struct{ certificate, key []byte }

func newCA(group string, now time.Time) (keyPair, error) {
	return sign(&x509.Certificate{
		// Some TLS libraries cannot trust an old and a new CA that have the same name.
		Subject:   pkix.Name{Organization: []string{caOrganization}, CommonName: group, SerialNumber: rand.Text()},
		NotBefore: now.Add(-clockSkew), NotAfter: now.AddDate(caYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}, nil)
}

// issue returns a host's certificate, which serves as both server and client certificate.
func (ca keyPair) issue(g *Group, host, alias string, now time.Time) (keyPair, error) {
	issuer, err := tls.X509KeyPair(ca.certificate, ca.key)
	if err != nil {
		return keyPair{}, fmt.Errorf("cannot use ca.crt and ca.key: %w", err)
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{Organization: []string{g.Name}, CommonName: host[:min(len(host), 64)]},
		NotBefore: now.Add(-clockSkew), NotAfter: issuer.Leaf.NotAfter,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if now.AddDate(minCAYears, 0, 0).After(issuer.Leaf.NotAfter) {
		return keyPair{}, fmt.Errorf("the CA expires on %s, too soon for a new certificate; replace the CA", issuer.Leaf.NotAfter.Format(time.DateOnly))
	}
	for _, name := range []string{host, g.Endpoint, alias, "localhost", "127.0.0.1", "::1"} {
		switch {
		case name == "":
		case isName(name):
			template.DNSNames = append(template.DNSNames, name)
		default:
			template.IPAddresses = append(template.IPAddresses, net.ParseIP(name))
		}
	}
	pair, err := sign(template, &issuer)
	if err != nil {
		return keyPair{}, err
	}
	issued, err := tls.X509KeyPair(pair.certificate, pair.key)
	if err != nil {
		return keyPair{}, err
	}
	pair.certificate, err = lastingCertificate(issued.Leaf, issuer)
	return pair, err
}

// sign creates a key and its certificate, which is self-signed if there is no issuer.
func sign(template *x509.Certificate, issuer *tls.Certificate) (keyPair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return keyPair{}, err
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey)
	if err != nil {
		return keyPair{}, err
	}
	encodedKey, err := x509.MarshalPKCS8PrivateKey(key)
	return keyPair{
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encodedKey}),
	}, err
}
