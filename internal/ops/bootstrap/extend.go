package bootstrap

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"
	"time"

	"gosentinel/internal/sys/tlsconf"
)

const (
	day = 24 * time.Hour
	// interimLifetime is below Apple's limit of 825 days.
	interimLifetime = 820 * day
	// interimPeriod makes a certificate valid long before a listener presents it, in case a client's clock is behind.
	interimPeriod = interimLifetime - 2*tlsconf.InterimMargin
)

// lastingCertificate returns the content of tls.crt: a certificate with the key and names of leaf that lasts as
// long as the CA, and its interim certificates. The result depends only on the arguments, so all copies
// of a directory derive the same file.
//
// Rule: M-21.
func lastingCertificate(leaf *x509.Certificate, issuer tls.Certificate) ([]byte, error) {
	end := issuer.Leaf.NotAfter
	file, err := reissue(leaf, issuer, "CERTIFICATE", leaf.NotBefore, end)
	if err != nil {
		return nil, err
	}
	// The operator's own CA may never expire.
	horizon := leaf.NotBefore.AddDate(caYears, 0, 0)
	for start := leaf.NotBefore; start.Add(interimLifetime).Before(end) && start.Before(horizon); start = start.Add(interimPeriod) {
		block, err := reissue(leaf, issuer, tlsconf.InterimBlock, start, start.Add(interimLifetime))
		if err != nil {
			return nil, err
		}
		file = append(file, block...)
	}
	lastStart := end.Add(-interimLifetime)
	if !lastStart.After(leaf.NotBefore) {
		return file, nil
	}
	block, err := reissue(leaf, issuer, tlsconf.InterimBlock, lastStart, end)
	return append(file, block...), err
}

func reissue(leaf *x509.Certificate, issuer tls.Certificate, blockType string, start, end time.Time) ([]byte, error) {
	serial := sha256.Sum256(fmt.Append(slices.Clone(leaf.Raw), start.Unix(), end.Unix()))
	template := *leaf
	template.SerialNumber, template.NotBefore, template.NotAfter = new(big.Int).SetBytes(serial[:16]), start, end
	// Without a source of randomness, ECDSA signs deterministically (RFC 6979).
	der, err := x509.CreateCertificate(nil, &template, issuer.Leaf, leaf.PublicKey, issuer.PrivateKey)
	return pem.EncodeToMemory(&pem.Block{Type: blockType, Bytes: der}), err
}

// shortLived returns a host's certificate if init has issued it for two years, as it did up to 0.8.0.
func (d *deployment) shortLived(files directory) *x509.Certificate {
	pair, err := tls.X509KeyPair(files["tls.crt"], files["tls.key"])
	if err != nil {
		return nil
	}
	leaf := pair.Leaf
	isFromInit := slices.Contains(leaf.Issuer.Organization, caOrganization) && slices.Equal(leaf.Subject.Organization, []string{d.Name})
	// The tolerance is for leap days and daylight saving time.
	deviation := leaf.NotAfter.Sub(leaf.NotBefore.Add(clockSkew).AddDate(2, 0, 0))
	if !isFromInit || deviation.Abs() > 2*day || leaf.NotAfter.Equal(d.caExpiry()) {
		return nil
	}
	return leaf
}

// caExpiry returns the zero time if there is no CA.
func (d *deployment) caExpiry() time.Time {
	block, _ := pem.Decode(d.private["ca.crt"])
	if block == nil {
		return time.Time{}
	}
	ca, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return time.Time{}
	}
	return ca.NotAfter
}

// extendCertificate makes a two-year certificate last as long as the CA. It needs the key that signed
// it, because applications may not trust another CA yet.
//
// Rule: M-21.
func (d *deployment) extendCertificate(files directory) error {
	leaf := d.shortLived(files)
	issuer, err := tls.X509KeyPair(d.private["ca.crt"], d.private["ca.key"])
	if leaf == nil || err != nil || leaf.CheckSignatureFrom(issuer.Leaf) != nil {
		return nil // expiryWarning reports a certificate that stays short-lived
	}
	extended, err := lastingCertificate(leaf, issuer)
	if err != nil {
		return fmt.Errorf("cannot renew the certificate of %s: %w", leaf.Subject.CommonName, err)
	}
	files["tls.crt"] = extended
	return nil
}

// expiryWarning returns "" unless Derive has left a two-year certificate on a host that it delivers to.
func (d *Directory) expiryWarning() string {
	for _, host := range d.delivered {
		leaf := d.shortLived(d.Files[host])
		if leaf != nil {
			return fmt.Sprintf("the certificate of %s expires on %s, and this directory lacks the key that signed it; "+
				"run apply in the directory that has that private/ca.key, or replace the CA", host, leaf.NotAfter.Format(time.DateOnly))
		}
	}
	return ""
}
