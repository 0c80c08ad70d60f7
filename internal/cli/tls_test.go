package cli

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// Rule: O-61: --config supplies the password of the client key, and the CA file completes the chain.
func TestTLSFromConfig(t *testing.T) {
	issue := func(template x509.Certificate, issuer *testbed.Issued) *testbed.Issued {
		c, err := testbed.Issue(t.TempDir(), template, issuer)
		require.NoError(t, err)
		return c
	}
	intermediate := issue(testbed.CATemplate("intermediate"), issue(testbed.CATemplate("root"), nil))
	leaf := issue(x509.Certificate{Subject: pkix.Name{CommonName: "leaf"}}, intermediate)
	der, err := x509.MarshalECPrivateKey(leaf.Key)
	require.NoError(t, err)
	//lint:ignore SA1019 the only key encryption that the standard library writes
	block, err := x509.EncryptPEMBlock(rand.Reader, "EC PRIVATE KEY", der, []byte("secret"), x509.PEMCipherAES128)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(leaf.KeyFile, pem.EncodeToMemory(block), 0o600))
	path := filepath.Join(t.TempDir(), "sentinel.conf")
	require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, "port 0\ntls-port 26379\ntls-cert-file /unreadable\ntls-key-file /unreadable\n"+
		"tls-client-cert-file %s\ntls-client-key-file %s\ntls-client-key-file-pass secret\ntls-ca-cert-file %s\n", leaf.CertFile, leaf.KeyFile, intermediate.CertFile), 0o600))

	r, c := &reach{}, &cobra.Command{}
	r.register(c)
	require.NoError(t, c.ParseFlags([]string{"--config", path}))
	o, err := r.options(c)
	require.NoError(t, err)
	require.Equal(t, [][]byte{leaf.Cert.Raw, intermediate.Cert.Raw}, o.TLS.Certificates[0].Certificate)

	_, err = (&reach{caDir: t.TempDir()}).secure()
	require.ErrorContains(t, err, "--cacertdir: no certificate found")
}
