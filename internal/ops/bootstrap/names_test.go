package bootstrap

import (
	"crypto/x509"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/testkit/testbed"
)

// Rule: B-129.
func TestDerivedFilesVerifyNames(t *testing.T) {
	for _, c := range []struct{ file, line, want string }{
		{"sentinel.conf", "", "cache.test"},
		{"sentinel.conf", `tls-expected-peer-name "x.test y.test"`, "x.test y.test cache.test"},
		{"sentinel.conf", "sentinel tls-verify-hostnames no", ""},
		{"sentinel.conf", "tls-cert-file /etc/other/cert.pem", ""},
		{"server.conf", "tls-cert-file /etc/other/tls.crt", ""},
		{"sentinel.conf", "tls-cert-file /etc/other/cert.pem\n#gosentinel verify-names x.test", "x.test cache.test"},
	} {
		root, group := t.TempDir(), testGroup
		group.Endpoint = "cache.test"
		_, err := Create(root, group, testHosts, time.Now())
		require.NoError(t, err)
		appendLine(t, root, c.file, c.line)
		_, err = deriveShop(root)
		require.NoError(t, err)
		files, all := readTree(t, root), strings.Join(testHosts, " ")
		for name, hosts := range map[string]string{
			"b.test/sentinel.conf": "b.test", "b.test/supervisor.conf": "b.test", "b.test/profile": all, "clients/profile": all, "clients/proxy-main.conf": all,
		} {
			if c.want == "" {
				require.NotContains(t, files[name], "verify-names", c.line)
			} else {
				require.Contains(t, files[name], "\n#gosentinel verify-names "+c.want+" "+hosts+"\n", c.line)
			}
		}
		require.Equal(t, c.want != "", localProxy(t, root, "main").TLS.Names.IsSet())
	}
}

// Rule: B-129.
func TestChangeOfEndpointNeedsCertificatesForBoth(t *testing.T) {
	with := func(names ...string) hostplan.Files {
		c, err := testbed.Issue(t.TempDir(), x509.Certificate{DNSNames: names}, nil)
		require.NoError(t, err)
		key, err := os.ReadFile(c.KeyFile)
		require.NoError(t, err)
		return hostplan.Files{"tls.crt": []byte(c.PEM), "tls.key": key,
			"sentinel.conf": []byte("tls-cert-file tls.crt\ntls-ca-cert-file ca.crt\n#gosentinel verify-names new host\n")}
	}
	require.NoError(t, with("host").CheckEndpointChange(with("host", "new"), "host", "old", "new"))
	require.NoError(t, with("old", "new").CheckEndpointChange(with("old", "new"), "host", "old", "new"))
	require.ErrorContains(t, with("old").CheckEndpointChange(with("old", "new"), "host", "old", "new"), "name both endpoints")
	require.ErrorContains(t, with("old", "new").CheckEndpointChange(with("new"), "host", "old", "new"), "name both endpoints")
}
