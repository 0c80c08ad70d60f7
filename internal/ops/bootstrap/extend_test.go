package bootstrap

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/sys/tlsconf"
)

// Rule: M-21.
func TestCertificatesLastAsLongAsTheCA(t *testing.T) {
	root := create(t, testGroup)
	files, end := readTree(t, root), createdAt.AddDate(caYears, 0, 0)
	require.NoError(t, verify(t, files, "b.test", "redis.test", end))
	material, err := tlsconf.Load(tlsconf.Settings{Server: tlsconf.KeyPair{CertFile: root + "/b.test/tls.crt", KeyFile: root + "/b.test/tls.key"}})
	require.NoError(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(files["clients/ca.crt"]))
	config := material.Server("no")
	require.Empty(t, config.Certificates)
	synctest.Test(t, func(t *testing.T) {
		for time.Sleep(time.Until(createdAt)); time.Until(end) > tlsconf.InterimMargin; time.Sleep(10 * day) {
			presented, err := config.GetCertificate(nil)
			require.NoError(t, err)
			require.LessOrEqual(t, presented.Leaf.NotAfter.Sub(presented.Leaf.NotBefore), 825*day, "Apple's limit")
			_, err = presented.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: "redis.test"})
			require.NoError(t, err)
			require.Greater(t, time.Until(presented.Leaf.NotAfter), 30*day, "doctor would warn")
		}
	})
}

// shorten replaces the certificate in dir with one for the same key that lasts a number of years.
func shorten(t *testing.T, root, dir string, years int) string {
	issuer, err := tls.LoadX509KeyPair(root+"/private/ca.crt", root+"/private/ca.key")
	require.NoError(t, err)
	path := filepath.Join(root, dir, "tls.crt")
	pair, err := tls.LoadX509KeyPair(path, filepath.Join(root, dir, "tls.key"))
	require.NoError(t, err)
	text, err := reissue(pair.Leaf, issuer, "CERTIFICATE", pair.Leaf.NotBefore, createdAt.AddDate(years, 0, 0))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, text, 0o600))
	return string(text)
}

func deriveFor(t *testing.T, root string, hosts ...string) (files map[string]string, warnings string) {
	d, err := Open(root)
	require.NoError(t, err)
	defer d.Close()
	require.NoError(t, d.Derive(hosts))
	return readTree(t, root), strings.Join(d.Warnings(), "\n")
}

// Rule: M-21.
func TestApplyExtendsTwoYearCertificates(t *testing.T) {
	root := create(t, testGroup)
	_, err := Renew(root, "main", createdAt)
	require.NoError(t, err)
	shorten(t, root, "renewed/20300101-000000/b.test", 2)
	shorten(t, root, "b.test", 2)
	before := readTree(t, root)
	after, warnings := deriveFor(t, root, "b.test")
	require.Empty(t, warnings)
	require.NoError(t, verify(t, after, "b.test", "redis.test", createdAt.AddDate(19, 0, 0)))
	require.Equal(t, before["b.test/tls.key"], after["b.test/tls.key"])

	shorten(t, root, "b.test", 2)
	first, _ := deriveFor(t, root, "b.test")
	require.NoError(t, os.Remove(root+"/private/ca.key"))
	second, _ := deriveFor(t, root, "b.test")
	require.Equal(t, first["b.test/tls.crt"], second["b.test/tls.crt"], "the renewal must not return")
}

// Rule: M-21.
func TestCopiesExtendACertificateAlike(t *testing.T) {
	root := create(t, testGroup)
	short := shorten(t, root, "b.test", 2)
	first, _ := deriveFor(t, root, "b.test")
	require.NoError(t, os.WriteFile(root+"/b.test/tls.crt", []byte(short), 0o600))
	second, _ := deriveFor(t, root, "b.test")
	require.NotEqual(t, short, first["b.test/tls.crt"])
	require.Equal(t, first, second)
}

// Rule: M-21.
func TestApplyLeavesOtherCertificatesAlone(t *testing.T) {
	root := create(t, testGroup)
	short, own := shorten(t, root, "b.test", 2), shorten(t, root, "192.0.2.1", 1)
	files, warnings := deriveFor(t, root, "192.0.2.1")
	require.Equal(t, own, files["192.0.2.1/tls.crt"], "the operator's own")
	require.Equal(t, short, files["b.test/tls.crt"], "a skipped host")
	require.Empty(t, warnings)

	require.NoError(t, os.Remove(root+"/private/ca.key"))
	_, err := NewCA(root, "main", createdAt)
	require.NoError(t, err)
	files, warnings = deriveFor(t, root, "b.test")
	require.Equal(t, short, files["b.test/tls.crt"], "another CA")
	require.Contains(t, warnings, "the certificate of b.test expires on 2032-01-01")
}
