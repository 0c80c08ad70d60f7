package tlsconf

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

const caFailed = "Failed to configure CA certificate(s) file/directory"

// Ignoring the settings could trust a CA for a purpose that they exclude.
var errTrustSettings = errors.New("a TRUSTED CERTIFICATE has OpenSSL trust settings, which Go cannot apply; convert it with openssl x509")

// loadCAs reads the certificates in a file and in all files of a directory, and
// trusts them. As in Redis, the directory may be missing if there is a file.
func (m *Material) loadCAs(file, dir string) (cas []*x509.Certificate, err error) {
	if file == "" && dir == "" {
		return nil, nil
	}
	if file != "" {
		if cas, err = readCAs(file); len(cas) == 0 {
			return nil, fileError(caFailed, file, err)
		}
		if err != nil {
			m.warn("%v.", fileError("Ignoring a CA certificate", file, err))
		}
	}
	if dir != "" {
		entries, err := os.ReadDir(dir)
		if err != nil && file == "" {
			return nil, fileError(caFailed, dir, err)
		}
		if err != nil {
			m.warn("%v.", fileError("Ignoring the CA directory", dir, err))
		}
		for _, entry := range entries {
			cas = append(cas, m.readDirEntry(filepath.Join(dir, entry.Name()))...)
		}
		if len(cas) == 0 {
			m.warn("The CA directory %s contains no certificate, so no peer can be verified.", dir)
		}
	}
	m.cas = x509.NewCertPool()
	for _, ca := range cas {
		m.cas.AddCert(ca)
	}
	return cas, nil
}

// readDirEntry reads one entry of a CA directory, which may also hold keys, revocation lists and subdirectories.
func (m *Material) readDirEntry(path string) []*x509.Certificate {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	cas, err := readCAs(path)
	if err != nil && !errors.Is(err, errNoCert) {
		m.warn("%v.", fileError("Ignoring a file in the CA directory", path, err))
	}
	return cas
}

// readCAs returns the usable certificates of a file, and an error if there are none or some are unusable.
func readCAs(path string) (cas []*x509.Certificate, err error) {
	blocks, damaged, err := readPEM(path)
	if damaged && err == nil {
		err = errDamaged
	}
	for i, block := range blocks {
		der, hasTrustSettings := certificateIn(block)
		if der == nil {
			continue
		}
		switch ca, parseErr := x509.ParseCertificate(der); {
		case parseErr != nil:
			err = fmt.Errorf("PEM block %d: %w", i+1, parseErr)
		case hasTrustSettings:
			err = errTrustSettings
		default:
			cas = append(cas, ca)
		}
	}
	if len(cas) == 0 && err == nil {
		err = errNoCert
	}
	return cas, err
}

// completeChain appends the intermediate certificates that are missing from
// cert and are among cas, as OpenSSL does. A peer that trusts only the root
// could not verify cert otherwise. The root itself is not sent.
//
// Rule: R-6.
func completeChain(cert *tls.Certificate, cas []*x509.Certificate) {
	var candidates []*x509.Certificate
	for _, der := range cert.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			candidates = append(candidates, c)
		}
	}
	candidates = append(candidates, cas...)
	cert.Certificate = slices.Clone(cert.Certificate)
	for c := cert.Leaf; c != nil && !signedBy(c, c); {
		if c = issuerOf(c, candidates); c == nil || signedBy(c, c) {
			return
		}
		if !slices.ContainsFunc(cert.Certificate, func(der []byte) bool { return bytes.Equal(der, c.Raw) }) {
			cert.Certificate = append(cert.Certificate, c.Raw)
		}
		candidates = slices.DeleteFunc(candidates, c.Equal) // CAs that cross-sign each other form a loop
	}
}

// issuerOf returns the certificate that signed c, or nil. A renewed CA keeps its
// name and key, so one that is valid now is preferred.
func issuerOf(c *x509.Certificate, candidates []*x509.Certificate) (issuer *x509.Certificate) {
	now := time.Now()
	for _, candidate := range candidates {
		if !signedBy(c, candidate) {
			continue
		}
		if issuer = candidate; !now.Before(issuer.NotBefore) && !now.After(issuer.NotAfter) {
			break
		}
	}
	return issuer
}

func signedBy(c, issuer *x509.Certificate) bool {
	return bytes.Equal(c.RawIssuer, issuer.RawSubject) && issuer.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil
}
