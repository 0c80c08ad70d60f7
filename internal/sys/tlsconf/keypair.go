package tlsconf

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
)

// minRSABits is the smallest key that crypto/rsa signs with.
const minRSABits = 1024

const supportedKeys = "use an RSA, ECDSA (prime256v1, secp384r1, secp521r1) or Ed25519 key"

var (
	errNoKey  = errors.New("no private key found")
	errNoCert = errors.New("no certificate found")
	errSSHKey = errors.New("the key is in OpenSSH format; convert it to PKCS #8")
)

// algorithmNames are the key types, curves and key encryptions that OpenSSL has and Go lacks.
var algorithmNames = map[string]string{
	"1.2.840.113549.1.1.10":   "RSA-PSS",
	"1.2.840.10040.4.1":       "DSA",
	"1.3.101.113":             "Ed448",
	"1.3.132.0.33":            "ECDSA secp224r1",
	"1.3.6.1.4.1.11591.4.11":  "scrypt",
	"1.2.840.113549.1.5.3":    "PBES1 with MD5 and DES",
	"1.2.840.113549.1.12.1.3": "PKCS #12 with SHA-1 and 3DES",
}

func algorithmName(oid asn1.ObjectIdentifier) string {
	if name, ok := algorithmNames[oid.String()]; ok {
		return name
	}
	return "OID " + oid.String()
}

// loadKeyPair returns the certificate of p, or none if p names no file.
//
// Rule: C-73.
func loadKeyPair(p KeyPair) ([]tls.Certificate, error) {
	if p.CertFile == "" && p.KeyFile == "" {
		return nil, nil
	}
	if p.CertFile == "" {
		return nil, &Error{Summary: "No tls-cert-file configured!"}
	}
	if p.KeyFile == "" {
		return nil, &Error{Summary: "No tls-key-file configured!"}
	}
	chain, err := readChain(p.CertFile)
	if err != nil {
		return nil, fileError("Failed to load certificate", p.CertFile, err)
	}
	cert, err := loadKey(chain, p.KeyFile, p.Password)
	if err != nil {
		return nil, fileError("Failed to load private key", p.KeyFile, err)
	}
	return []tls.Certificate{cert}, nil
}

// loadAlternative is loadKeyPair for tls-alt-cert-file and tls-alt-key-file.
func loadAlternative(p KeyPair) ([]tls.Certificate, error) {
	switch {
	case p.CertFile != "" && p.KeyFile == "":
		return nil, &Error{Summary: "tls-alt-cert-file provided without a key"}
	case p.CertFile == "" && p.KeyFile != "":
		return nil, &Error{Summary: "tls-alt-key-file provided without a certificate"}
	}
	return loadKeyPair(p)
}

// readChain returns the certificates of a file in PEM form, after checking the first.
func readChain(path string) (chain []byte, err error) {
	blocks, damaged, err := readPEM(path)
	if err != nil {
		return nil, err
	}
	if damaged {
		return nil, errDamaged
	}
	for _, block := range blocks {
		der, _ := certificateIn(block)
		if der == nil {
			continue
		}
		if chain == nil {
			if err := checkLeaf(der); err != nil {
				return nil, err
			}
		}
		chain = append(chain, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	if chain == nil {
		return nil, errNoCert
	}
	return chain, nil
}

// checkLeaf refuses a certificate whose key crypto/tls cannot sign with. Some
// of these would load, and then fail every handshake.
func checkLeaf(der []byte) error {
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		if text := err.Error(); strings.Contains(text, "curve") || strings.Contains(text, "ECDSA parameters") {
			return fmt.Errorf("%w: Go supports only named NIST curves; %s", err, supportedKeys)
		}
		return err
	}
	var info struct {
		Algorithm pkix.AlgorithmIdentifier
		Key       asn1.BitString
	}
	parsed(leaf.RawSubjectPublicKeyInfo, &info) // ParseCertificate has checked it
	kind := info.Algorithm.Algorithm
	switch key := leaf.PublicKey.(type) {
	case ed25519.PublicKey:
		return nil
	case *rsa.PublicKey:
		if bits := key.N.BitLen(); bits < minRSABits {
			return fmt.Errorf("the RSA key has %d bits, and Go requires at least %d", bits, minRSABits)
		}
		return nil
	case *ecdsa.PublicKey:
		if key.Curve != elliptic.P224() {
			return nil
		}
		parsed(info.Algorithm.Parameters.FullBytes, &kind)
	}
	return fmt.Errorf("the key type %s is not supported by Go; %s", algorithmName(kind), supportedKeys)
}

// loadKey pairs a chain with the first private key in a file.
func loadKey(chain []byte, path, password string) (tls.Certificate, error) {
	blocks, damaged, err := readPEM(path)
	if err != nil {
		return tls.Certificate{}, err
	}
	for _, block := range blocks {
		if block.Type == "OPENSSH PRIVATE KEY" {
			return tls.Certificate{}, errSSHKey
		}
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		if block, err = decryptKey(block, password); err != nil {
			return tls.Certificate{}, err
		}
		return tls.X509KeyPair(chain, pem.EncodeToMemory(block))
	}
	if damaged {
		return tls.Certificate{}, errDamaged
	}
	return tls.Certificate{}, errNoKey
}
