package tlsconf

import (
	"crypto/x509"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Until a host's certificate from a release ends, a listener presents one that Apple's verifier accepts.
//
// Rule: M-21.
func TestInterimCertificatesOfReleasesOpen(t *testing.T) {
	const day, host = 24 * time.Hour, "192.0.2.1"
	// Interim certificates came with the local proxies' files.
	proxyFiles, err := filepath.Glob("../../../testdata/releases/*/*/clients/proxy-*.conf")
	require.NoError(t, err)
	require.NotEmpty(t, proxyFiles)
	for _, proxyFile := range proxyFiles {
		dir := filepath.Join(proxyFile, "../..", host)
		m, err := Load(Settings{Server: KeyPair{CertFile: dir + "/tls.crt", KeyFile: dir + "/tls.key"}, CAFile: dir + "/ca.crt"})
		require.NoError(t, err)
		own := m.server[0].Leaf
		require.Greater(t, own.NotAfter.Sub(own.NotBefore), 825*day, dir)
		for now := own.NotBefore.Add(day); now.Add(InterimMargin).Before(own.NotAfter); now = now.Add(100 * day) {
			leaf := m.presented(now).Leaf
			require.LessOrEqual(t, leaf.NotAfter.Sub(leaf.NotBefore), 825*day, "%s at %s", dir, now)
			_, err = leaf.Verify(x509.VerifyOptions{DNSName: host, Roots: m.cas, CurrentTime: now})
			require.NoError(t, err, dir)
		}
	}
}
