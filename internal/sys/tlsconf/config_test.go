package tlsconf

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

func issue(t *testing.T, template x509.Certificate, issuer *testbed.Issued) *testbed.Issued {
	c, err := testbed.Issue(t.TempDir(), template, issuer)
	require.NoError(t, err)
	return c
}

func issueLeaf(t *testing.T, issuer *testbed.Issued) *testbed.Issued {
	return issue(t, x509.Certificate{Subject: pkix.Name{CommonName: "leaf"}, DNSNames: []string{"leaf.test"}}, issuer)
}

func pairOf(c *testbed.Issued) KeyPair { return KeyPair{CertFile: c.CertFile, KeyFile: c.KeyFile} }

func write(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file.pem")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func load(t *testing.T, s Settings) *Material {
	t.Helper()
	m, err := Load(s)
	require.NoError(t, err)
	return m
}

// handshake returns the errors of both sides.
func handshake(t *testing.T, server, client *tls.Config) error {
	dir, err := os.MkdirTemp("", "tls") // t.TempDir can be too long for a socket path
	require.NoError(t, err)
	defer os.RemoveAll(dir)
	ln, err := net.Listen("unix", filepath.Join(dir, "socket"))
	require.NoError(t, err)
	defer ln.Close()
	conn, err := net.Dial("unix", ln.Addr().String())
	require.NoError(t, err)
	defer conn.Close()
	accepted, err := ln.Accept()
	require.NoError(t, err)
	defer accepted.Close()
	require.NoError(t, errors.Join(conn.SetDeadline(time.Now().Add(time.Minute)), accepted.SetDeadline(time.Now().Add(time.Minute))))
	done := make(chan error, 1)
	go func() { done <- tls.Server(accepted, server).Handshake() }()
	return errors.Join(tls.Client(conn, client).Handshake(), <-done)
}

// Rule: R-6: a peer that trusts only the root verifies both the server and the client certificate.
func TestChainIsCompleted(t *testing.T) {
	root := issue(t, testbed.CATemplate("root"), nil)
	upper := issue(t, testbed.CATemplate("upper"), root)
	lower := issue(t, testbed.CATemplate("lower"), upper)
	namesake := issue(t, testbed.CATemplate("lower"), root)
	leaf, clientLeaf := issueLeaf(t, lower), issueLeaf(t, namesake)
	old := *lower.Cert
	old.NotAfter = time.Now().Add(-time.Minute)
	der, err := x509.CreateCertificate(rand.Reader, &old, upper.Cert, &lower.Key.PublicKey, upper.Key)
	require.NoError(t, err)
	expired := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	all := root.PEM + namesake.PEM + expired + upper.PEM + lower.PEM
	dir := filepath.Dir(write(t, all))
	require.NoError(t, syscall.Mkfifo(filepath.Join(dir, "fifo"), 0o600))
	peer := load(t, Settings{Server: pairOf(issueLeaf(t, root)), CAFile: root.CertFile})

	for name, s := range map[string]Settings{
		"CA file":       {Server: pairOf(leaf), CAFile: write(t, all)},
		"CA directory":  {Server: pairOf(leaf), CADir: dir},
		"client pair":   {Server: pairOf(leaf), Client: pairOf(clientLeaf), CAFile: write(t, all)},
		"partial chain": {Server: KeyPair{CertFile: write(t, leaf.PEM+lower.PEM), KeyFile: leaf.KeyFile}, CAFile: write(t, all)},
		"full chain":    {Server: KeyPair{CertFile: write(t, leaf.PEM+upper.PEM+lower.PEM), KeyFile: leaf.KeyFile}, CAFile: write(t, all)},
	} {
		m := load(t, s)
		require.Empty(t, m.Warnings, name)
		require.Len(t, m.server[0].Certificate, 3, name)
		require.NoError(t, handshake(t, m.Server("yes"), peer.Client("")), name)
		require.NoError(t, handshake(t, peer.Server("yes"), m.Client("")), name)
	}
	m := load(t, Settings{Server: pairOf(leaf), CAFile: root.CertFile})
	require.ErrorContains(t, handshake(t, m.Server("no"), peer.Client("")), "unknown authority")
}

func TestCrossSignedLoopEnds(t *testing.T) {
	a := issue(t, testbed.CATemplate("a"), nil)
	b := issue(t, testbed.CATemplate("b"), a)
	der, err := x509.CreateCertificate(rand.Reader, a.Cert, b.Cert, &a.Key.PublicKey, b.Key)
	require.NoError(t, err)
	m := load(t, Settings{Server: pairOf(issueLeaf(t, b)), CAFile: write(t, b.PEM+string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))})
	require.Len(t, m.server[0].Certificate, 3)
}

// Rule: P-100, B-123.
func TestTrust(t *testing.T) {
	root, system := issue(t, testbed.CATemplate("root"), nil), issue(t, testbed.CATemplate("system"), nil)
	t.Setenv("SSL_CERT_FILE", system.CertFile) // no other test of this package loads the system store
	own, public := pairOf(issueLeaf(t, root)), issueLeaf(t, system)
	withCA, withoutCA := load(t, Settings{Server: own, CAFile: root.CertFile}), load(t, Settings{Server: own})
	publicServer := load(t, Settings{Server: pairOf(public)}).Server("no")
	for _, m := range []*Material{withCA, withoutCA} {
		for _, policy := range []string{"yes", "optional"} {
			require.ErrorContains(t, handshake(t, m.Server(policy), public.Client()), "unknown authority")
		}
	}
	require.ErrorContains(t, handshake(t, publicServer, withCA.Client("")), "unknown authority")
	require.NoError(t, handshake(t, publicServer, withCA.UnverifiedClient("")))
	require.NoError(t, handshake(t, withCA.Server("yes"), withCA.Client("leaf.test")))
	require.ErrorContains(t, handshake(t, withCA.Server("yes"), withCA.Client("other.test")), "not other.test")
}

// Rule: C-73: files load in the forms that OpenSSL reads, and other forms get an error that names the cause.
func TestFileForms(t *testing.T) {
	c, other := issue(t, testbed.CATemplate("own"), nil), issue(t, testbed.CATemplate("other"), nil)
	keyPEM, err := os.ReadFile(c.KeyFile)
	require.NoError(t, err)
	key := string(keyPEM)
	for name, text := range map[string]string{
		"key first":        key + c.PEM,
		"CRLF":             strings.ReplaceAll(c.PEM+key, "\n", "\r\n"),
		"byte order marks": "\ufeff" + c.PEM + "\ufeff" + key,
		"UTF-16":           "\xff\xfe" + strings.Join(strings.Split(c.PEM+key, ""), "\x00") + "\x00",
		"bag attributes":   "Bag Attributes\n  friendlyName: x\n" + c.PEM + "Key Attributes: <No Attributes>\n" + strings.TrimSpace(key),
		"trusted":          strings.ReplaceAll(c.PEM, "CERTIFICATE", "TRUSTED CERTIFICATE") + key,
	} {
		file := write(t, text)
		m := load(t, Settings{Server: KeyPair{CertFile: file, KeyFile: file}, CAFile: file})
		require.NoError(t, handshake(t, m.Server("yes"), m.Client("")), name)
	}
	huge := write(t, "")
	require.NoError(t, os.Truncate(huge, maxFileSize+1))
	for file, cause := range map[string]string{
		write(t, string(c.Cert.Raw)):                    "DER or PKCS #12",
		write(t, strings.ReplaceAll(c.PEM, "\n", "\r")): "CR only",
		write(t, c.PEM[:200]):                           "truncated or damaged",
		huge:                                            "limit of 16 MiB",
		t.TempDir():                                     "Is a directory",
	} {
		for _, s := range []Settings{{Server: KeyPair{CertFile: file, KeyFile: c.KeyFile}}, {Server: KeyPair{CertFile: c.CertFile, KeyFile: file}}, {CAFile: file}} {
			_, err := Load(s)
			require.ErrorContains(t, err, file+": ")
			require.ErrorContains(t, err, cause)
		}
	}
	restricted := pem.EncodeToMemory(&pem.Block{Type: "TRUSTED CERTIFICATE", Bytes: append(other.Cert.Raw, 0x30, 0)})
	for text, cause := range map[string]string{other.PEM[:200]: "damaged", string(restricted): "trust settings"} {
		m := load(t, Settings{CAFile: write(t, c.PEM+text)})
		require.Len(t, m.Warnings, 1)
		require.Contains(t, m.Warnings[0], cause)
	}
}

// Rule: C-73, R-6: the certificates were created by openssl req.
func TestUnsupportedKeyTypes(t *testing.T) {
	for name, cause := range map[string]string{
		"ed448": "key type Ed448", "rsa-pss": "key type RSA-PSS", "rsa512": "512 bits", "secp224r1": "key type ECDSA secp224r1",
		"secp256k1": "only named NIST curves", "explicit": "only named NIST curves",
	} {
		_, err := Load(Settings{Server: KeyPair{CertFile: "testdata/certs/" + name + ".pem", KeyFile: "testdata/keys/plain.pem"}})
		require.ErrorContains(t, err, cause, name)
	}
}
