package tlsconf

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// InterimBlock is the PEM type of the certificates that a listener presents in turn, in place of the
// long-lived one in the same file. Apple's verifier rejects a server certificate that is valid for over
// 825 days. OpenSSL and crypto/tls skip blocks of this type.
//
// Rule: M-21.
const InterimBlock = "GOSENTINEL INTERIM CERTIFICATE"

// InterimMargin is the validity that an interim certificate has left when the next replaces it. It
// exceeds the period in which monitoring warns of an expiry.
const InterimMargin = 60 * 24 * time.Hour

// loadInterim returns the interim certificates for the key of own, which has been loaded from path.
func loadInterim(path string, own tls.Certificate) (interim []tls.Certificate) {
	blocks, _, _ := readPEM(path) // without them, own is presented
	for _, block := range blocks {
		if block.Type != InterimBlock {
			continue
		}
		leaf, err := x509.ParseCertificate(block.Bytes)
		if err != nil || !isInterimOf(leaf, own.Leaf) {
			continue
		}
		chain := slices.Concat([][]byte{block.Bytes}, own.Certificate[1:])
		interim = append(interim, tls.Certificate{Certificate: chain, PrivateKey: own.PrivateKey, Leaf: leaf})
	}
	return interim
}

// isInterimOf is false for a block that remains from a certificate that has been replaced.
func isInterimOf(interim, own *x509.Certificate) bool {
	return bytes.Equal(interim.RawSubjectPublicKeyInfo, own.RawSubjectPublicKeyInfo) && bytes.Equal(interim.RawIssuer, own.RawIssuer)
}

// presented returns the certificate that a listener presents at a time.
func (m *Material) presented(now time.Time) *tls.Certificate {
	for k, c := range m.interim {
		if !now.Before(c.Leaf.NotBefore) && now.Add(InterimMargin).Before(c.Leaf.NotAfter) {
			return &m.interim[k]
		}
	}
	return &m.server[0]
}
