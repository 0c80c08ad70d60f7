package tlsconf

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: C-74.
func TestGroupsRestrictTheHandshake(t *testing.T) {
	own := pairOf(issueLeaf(t, nil))
	for list, accepted := range map[string][]bool{ // X25519, P-256, P-384
		"":                         {true, true, true},
		"prime256v1":               {false, true, false},
		"*x25519/P-384:?brainpool": {true, false, true},
		"DEFAULT:-X25519":          {false, true, true},
	} {
		m := load(t, Settings{Server: own, Groups: list})
		require.Empty(t, m.Warnings)
		for k, group := range []tls.CurveID{tls.X25519, tls.CurveP256, tls.CurveP384} {
			err := handshake(t, m.Server("no"), &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{group}})
			require.Equal(t, accepted[k], err == nil, "%q with %v: %v", list, group, err)
		}
	}
	require.Equal(t, []string{"tls-groups: ignoring X448, which Go does not implement."}, load(t, Settings{Groups: "X448:X25519"}).Warnings)
	_, err := Load(Settings{Groups: "X448"})
	require.ErrorContains(t, err, "names no group that Go implements")
}

func TestAlternativeCertificateServesOtherClients(t *testing.T) {
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	cert, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	require.NoError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	require.NoError(t, err)
	both := write(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}))+string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	set := Settings{Server: KeyPair{CertFile: both, KeyFile: both}, Protocols: "TLSv1.1"}
	old := &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS11} // TLS 1.1 has no Ed25519
	require.Error(t, handshake(t, load(t, set).Server("no"), old))
	set.Alternative = pairOf(issueLeaf(t, nil))
	require.NoError(t, handshake(t, load(t, set).Server("no"), old))

	set.Alternative.KeyFile = ""
	_, err = Load(set)
	require.ErrorContains(t, err, "provided without a key")
}
