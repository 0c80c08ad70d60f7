package bootstrap

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/proxy/proxyd"
)

func localProxy(t *testing.T, root, name string) proxyd.Settings {
	t.Helper()
	set, err := proxyd.Parse([]string{filepath.Join(root, "clients", "proxy-"+name+".conf")})
	require.NoError(t, err)
	require.NoError(t, set.CheckFiles())
	return set
}

func verifyProxy(t *testing.T, set proxyd.Settings, ca string, usage x509.ExtKeyUsage) error {
	pair, err := tls.X509KeyPair([]byte(set.TLS.ClientData), []byte(set.TLS.ClientData))
	require.NoError(t, err)
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM([]byte(ca)))
	_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: pair.Leaf.NotBefore.Add(clockSkew), KeyUsages: []x509.ExtKeyUsage{usage}})
	return err
}

// Rule: M-67.
func TestLocalProxyOfAGroup(t *testing.T) {
	root := create(t, testGroup)
	require.NoError(t, os.WriteFile(filepath.Join(root, "private", ProxyPassword), []byte("a \"b\" # c\nolder\n"), 0o600))
	appendLine(t, root, "sentinel.conf", "#gosentinel proxy app hold 20s\n#gosentinel proxy app threads 4\n#gosentinel proxy other idle-timeout 5s")
	derive(t, root).Close()
	set, ca := localProxy(t, root, "main"), readTree(t, root)["private/ca.crt"]
	require.Len(t, set.Sentinels, len(testHosts))
	require.Equal(t, []any{`a "b" # c`, `a "b" # c`, "20s", 1, "0s"}, []any{set.Password, set.ClusterPassword, set.Hold.String(), set.Threads, set.IdleTimeout.String()})
	require.EqualValues(t, "apply", set.ManagedBy)
	require.NoError(t, verifyProxy(t, set, ca, x509.ExtKeyUsageClientAuth))
	require.Error(t, verifyProxy(t, set, ca, x509.ExtKeyUsageServerAuth), "an application host must not pass for a server")
	require.NotContains(t, readTree(t, root)["b.test/server.conf"], "tls-auth-clients")
	require.NotContains(t, readTree(t, root), "b.test/"+proxyKey)

	derive(t, root).Close()
	require.Equal(t, set.TLS.ClientData, localProxy(t, root, "main").TLS.ClientData, "the file changes only for a reason")

	require.NoError(t, os.Remove(filepath.Join(root, "private/ca.key")))
	_, err := NewCA(root, "main", createdAt)
	require.NoError(t, err)
	newCA := strings.TrimSuffix(readTree(t, root)["private/ca.crt"], ca)
	require.NoError(t, verifyProxy(t, localProxy(t, root, "main"), newCA, x509.ExtKeyUsageClientAuth))
}

// Rule: M-67.
func TestLocalProxyNeedsItsCertificate(t *testing.T) {
	root := create(t, testGroup)
	require.NoError(t, os.Remove(filepath.Join(root, "private/ca.key")))
	derive(t, root).Close()
	localProxy(t, root, "main")

	require.NoError(t, os.Remove(filepath.Join(root, "private", proxyKey)))
	d := derive(t, root)
	defer d.Close()
	require.NotContains(t, readTree(t, root), "clients/proxy-main.conf")
	for _, text := range []string{d.ConnectionSteps(), d.HostChangeSteps(), d.HandOut(ProxyPassword)} {
		require.Contains(t, text, "Run apply in the directory that has private/ca.key")
		require.NotContains(t, text, "install-proxy")
	}
}

// Rule: M-67.
func TestApplicationHostsOfAClusterGetNoCertificate(t *testing.T) {
	const fixture = "../../../testdata/releases/50f8d707/cluster"
	for _, root := range []string{createShop(t), copyGroup(t, fixture)} {
		appendLine(t, root, "server.conf", "cluster-node-timeout 9000")
		hosts, err := deriveShop(root)
		require.NoError(t, err)
		set, files := localProxy(t, root, "shop"), readTree(t, root)
		require.Empty(t, set.TLS.ClientData)
		require.NotContains(t, files, "private/"+proxyKey)
		require.Equal(t, "9s", set.NodeTimeout.String())
		require.Len(t, hosts, 3)
		for _, host := range hosts {
			require.Contains(t, string(host["server.conf"]), "\ntls-auth-clients no\n")
		}
		require.Regexp(t, `^(rediss://app:\w+@[\d.]+:700\d\n){3}$`, files["clients/cluster-url"])
	}
	// Here, only the certificate protects the nodes.
	for _, line := range []string{"user guest on nopass ~* +@read", "include /etc/users.conf", "tls-auth-clients yes"} {
		root := copyGroup(t, fixture)
		appendLine(t, root, "server.conf", line)
		_, err := deriveShop(root)
		require.NoError(t, err)
		require.NotContains(t, readTree(t, root)["192.0.2.1/server.conf"], "tls-auth-clients no", line)
		require.NotContains(t, readTree(t, root), "clients/proxy-shop.conf", line)
	}
}

// Rule: M-67.
func TestHAProxyOfAnOlderDirectoryKeepsItsURL(t *testing.T) {
	const fixture = "../../../testdata/releases/50f8d707/group"
	root, before := copyGroup(t, fixture), readTree(t, fixture)
	require.NoError(t, os.Remove(filepath.Join(root, "clients/local-url")), "as in a new checkout")
	d := derive(t, root)
	defer d.Close()
	require.Equal(t, before["clients/local-url"], readTree(t, root)["clients/local-url"])
	require.NotContains(t, before["clients/haproxy.cfg"], localProxy(t, root, "main").Listen[0])
	require.Contains(t, d.HostChangeSteps(), "haproxy.cfg")

	for _, step := range []hostplan.Step{hostplan.AcceptNew, hostplan.SendNew} {
		require.NoError(t, d.Rotate(step, []string{"app.pass"}))
	}
	after := readTree(t, root)
	require.Equal(t, strings.Replace(before["clients/local-url"], before["clients/app.pass"], after["clients/app.pass"], 1), after["clients/local-url"])
	require.NotEqual(t, before["clients/local-url"], after["clients/local-url"])
}

// Rule: M-51.
func TestSentinelWithAnACLFileGetsNoPasswordFileWithoutItsUser(t *testing.T) {
	root := copyGroup(t, "../../../testdata/releases/50f8d707/group")
	appendLine(t, root, "sentinel.conf", "aclfile /etc/users.acl")
	d := derive(t, root)
	defer d.Close()
	require.NotContains(t, string(d.Files["b.test"]["sentinel.conf"]), "local-proxy")
	_, withheld := d.ReleaseChanges(d.Files)
	require.Contains(t, strings.Join(withheld, "\n"), "user local-proxy on")
}

// An operator who changes to another CA can leave the key from init behind.
//
// Rule: M-67.
func TestLocalProxyGetsNoFileFromTheKeyOfAnotherCA(t *testing.T) {
	root := create(t, testGroup)
	require.NoError(t, os.Remove(filepath.Join(root, "private", proxyKey)))
	require.NoError(t, os.WriteFile(filepath.Join(root, "private/ca.key"), []byte(readTree(t, create(t, testGroup))["private/ca.key"]), 0o600))
	derive(t, root).Close()
	_, err := os.Stat(filepath.Join(root, "clients/proxy-main.conf"))
	require.ErrorIs(t, err, os.ErrNotExist)
}

// Rule: M-67.
func TestClientsKeepTheirSeedsWhenAClusterGrows(t *testing.T) {
	root := createShop(t)
	seeds, urls := localProxy(t, root, "shop").Cluster, readTree(t, root)["clients/cluster-url"]
	_, err := Add(root, "shop", []string{"10.0.0.4", "10.0.0.5", "10.0.0.6"}, time.Now())
	require.NoError(t, err)
	require.Subset(t, localProxy(t, root, "shop").Cluster, seeds)
	require.Subset(t, strings.Fields(readTree(t, root)["clients/cluster-url"]), strings.Fields(urls))
}

// Rule: M-67.
func TestInitPrintsHowToInstallTheProxy(t *testing.T) {
	instructions, err := Create(t.TempDir(), testGroup, testHosts, createdAt)
	require.NoError(t, err)
	require.Contains(t, instructions, "sudo gosentinel install-proxy proxy-main.conf")
	require.Contains(t, instructions, "clients/app-dotnet")
}
