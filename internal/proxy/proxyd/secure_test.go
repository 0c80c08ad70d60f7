package proxyd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// Rule: P-100: the proxy does not fall back to the system trust store.
func TestVerificationNeedsCA(t *testing.T) {
	dir := t.TempDir()
	cert, key, err := testbed.Certificate(dir)
	require.NoError(t, err)
	check := func(options string) error {
		set, err := Parse(strings.Fields("--listen 127.0.0.1:1 --master m --sentinel 127.0.0.1:2 " + options))
		require.NoError(t, err)
		return set.CheckFiles()
	}
	listen := "--tls-listen 127.0.0.1:3 --tls-cert-file " + cert + " --tls-key-file " + key
	for _, options := range []string{listen, listen + " --tls-auth-clients optional", "--tls-master yes", "--tls-sentinel yes"} {
		require.ErrorContains(t, check(options), "needs tls-ca-cert-file or tls-ca-cert-dir")
		require.NoError(t, check(options+" --tls-ca-cert-file "+cert))
		require.NoError(t, check(options+" --tls-ca-cert-dir "+dir))
	}
	require.NoError(t, check(listen+" --tls-auth-clients no"))
	require.ErrorContains(t, check("--tls-ciphers EDH"), "Diffie-Hellman")
}
