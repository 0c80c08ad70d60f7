package bootstrap

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gosentinel/internal/wire/acl"

	"github.com/stretchr/testify/require"
)

var (
	createdAt = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	// testHosts and testGroup are also what testdata/releases/record passes to init.
	testHosts = []string{"192.0.2.1", "b.test", "2001:db8::3"}
	testGroup = Group{Name: "main", Endpoint: "redis.test", ServerPort: 6379, ProxyPort: 6380, SentinelPort: 26379, ProbePort: 16379}
)

func create(t *testing.T, g Group) (root string) {
	t.Helper()
	root = filepath.Join(t.TempDir(), g.Name)
	_, err := Create(root, g, testHosts, createdAt)
	require.NoError(t, err)
	return root
}

// readTree returns the files below root by their relative paths.
func readTree(t *testing.T, root string) map[string]string {
	t.Helper()
	files := map[string]string{}
	require.NoError(t, fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(root, name))
		files[name] = string(text)
		return err
	}))
	return files
}

// verify checks the key pair in dir as a peer would that has the clients' CA certificate.
func verify(t *testing.T, files map[string]string, dir, name string, now time.Time) error {
	t.Helper()
	pair, err := tls.X509KeyPair([]byte(files[dir+"/tls.crt"]), []byte(files[dir+"/tls.key"]))
	require.NoError(t, err, dir)
	require.False(t, pair.Leaf.IsCA, dir)
	require.Equal(t, files["clients/ca.crt"], files[dir+"/ca.crt"])
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM([]byte(files["clients/ca.crt"])))
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: name, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage}})
		if err != nil {
			return err
		}
	}
	return nil
}

// addAndRenew adds the host d.test, renews all certificates, and returns their relative directory.
func addAndRenew(t *testing.T, root string, now time.Time) string {
	t.Helper()
	_, err := Add(root, "main", []string{"d.test"}, now)
	require.NoError(t, err)
	_, err = Renew(root, "main", now)
	require.NoError(t, err)
	renewals, err := fs.Glob(os.DirFS(root), "renewed/*")
	require.NoError(t, err)
	require.Len(t, renewals, 1)
	return renewals[0]
}

// Rule: M-20, M-21.
func TestCertificatesAreValidOnlyForTheirHostAndTime(t *testing.T) {
	root := create(t, testGroup)
	renewedAt, afterExpiry := createdAt.AddDate(2, 0, 1), createdAt.AddDate(caYears, 0, 1)
	files := readTree(t, root)
	renewed := addAndRenew(t, root, renewedAt)
	later := readTree(t, root)
	for _, host := range testHosts {
		dir := hostDir(host)
		require.NoError(t, verify(t, files, dir, host, createdAt.Add(-time.Hour)), "a host's clock may be behind")
		require.NoError(t, verify(t, files, dir, host, createdAt.AddDate(caYears, 0, -1)))
		require.ErrorContains(t, verify(t, files, dir, host, afterExpiry), "expired")
		require.ErrorContains(t, verify(t, files, dir, "d.test", createdAt), "not d.test")
		require.NoError(t, verify(t, later, path.Join(renewed, dir), host, renewedAt))
		require.NoError(t, verify(t, later, dir, host, renewedAt))
	}
	_, err := Renew(root, "main", createdAt.AddDate(19, 0, 0))
	require.ErrorContains(t, err, "the CA expires on 2050-01-01")
}

// Rule: M-21.
func TestRenewalReplacesOnlyAnEarlierCertificate(t *testing.T) {
	dir := hostDir(testHosts[0])
	renewedAt := createdAt.AddDate(1, 0, 0)
	for ownStart, isReplaced := range map[time.Duration]bool{-time.Hour: true, time.Hour: false} {
		root := create(t, testGroup)
		// The operator's certificate is a renewal whose directory is gone.
		_, err := Renew(root, "main", renewedAt.Add(ownStart+clockSkew))
		require.NoError(t, err)
		require.NoError(t, os.RemoveAll(filepath.Join(root, renewedDir)))
		own := readTree(t, root)[dir+"/tls.crt"]
		_, err = Renew(root, "main", renewedAt)
		require.NoError(t, err)
		require.Equal(t, isReplaced, readTree(t, root)[dir+"/tls.crt"] != own, ownStart)
	}
}

// Rule: M-20, M-21.
func TestSecretsAreOnlyWhereTheyAreNeeded(t *testing.T) {
	root := create(t, testGroup)
	addAndRenew(t, root, createdAt)
	files := readTree(t, root)
	require.Contains(t, files, "private/ca.key")
	for name, secret := range files {
		for other, text := range files {
			isRenewal := strings.HasSuffix(name, other) || strings.HasSuffix(other, name)
			if isRenewal || !strings.Contains(text, strings.TrimSpace(secret)) {
				continue
			}
			if path.Base(name) == ProxyPassword && other == "clients/proxy-main.conf" {
				continue
			}
			require.NotEqual(t, ".key", path.Ext(name), "%s is also in %s", name, other)
			isAppURL := slices.Contains([]string{"clients/url", "clients/app-url", "clients/app-dotnet"}, other) && path.Base(name) == "app.pass"
			if path.Ext(name) == ".pass" && !isAppURL {
				require.Equal(t, path.Base(name), path.Base(other), "%s is also in %s", name, other)
			}
		}
	}
	forClients := slices.Sorted(maps.Keys(readTree(t, filepath.Join(root, "clients"))))
	require.Equal(t, []string{"app-dotnet", "app-url", "app.pass", "ca.crt", "profile", "prometheus.yml", "proxy-main.conf", "url", "viewer.pass"}, forClients)
}

// The ports are part of the applications' URLs, so they must never change.
//
// Rule: M-67.
func TestEachGroupHasItsOwnLocalPort(t *testing.T) {
	require.Equal(t, 31586, Group{Name: "shop"}.LocalPort())
	require.NotEqual(t, 31586, Group{Name: "mymaster"}.LocalPort())
}

// Rule: M-20, M-21.
func TestFilesArePrivateWithAnyUmask(t *testing.T) {
	previous := syscall.Umask(0)
	defer syscall.Umask(previous)
	root := create(t, testGroup)
	addAndRenew(t, root, createdAt)
	require.NoError(t, filepath.Walk(root, func(name string, info fs.FileInfo, err error) error {
		require.NoError(t, err)
		require.Zero(t, info.Mode()&0o077, name)
		return nil
	}))
}

// Rule: M-21.
func TestDamagedGroupIsRefusedAndUnchanged(t *testing.T) {
	for _, tc := range []struct{ file, from, to, want string }{
		{"group.json", `"version": 1`, `"version": 3, "later": 1`, "it has version 3"},
		{"group.json", `"version": 1,`, "", "it has version 0"},
		{"group.json", `"async"`, `"asink"`, `unknown field "asink"`},
		{"group.json", `"quorum": 2`, `"quorum": 0`, "quorum must be at least 1"},
		{"group.json", `"main"`, `"other"`, `describes the group "other"`},
		{"group.json", `"b.test"`, `"b/test"`, `invalid host "b/test"`},
		{"group.json", "6380", "6379", "port 6379 is used twice"},
		{"group.json", "}", "", "unexpected EOF"},
		{"ca.key", "BEGIN", "", "cannot use ca.crt and ca.key"},
	} {
		root := create(t, testGroup)
		files := readTree(t, root)
		name := "private/" + tc.file
		files[name] = strings.Replace(files[name], tc.from, tc.to, 1)
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(files[name]), 0o600))
		_, err := Add(root, "main", []string{"d.test"}, createdAt)
		require.ErrorContains(t, err, tc.want)
		_, err = Renew(root, "main", createdAt)
		require.ErrorContains(t, err, tc.want)
		require.Equal(t, files, readTree(t, root))
	}
}

// Rule: M-21.
func TestAddRefusesAnEmptyPasswordAndAConcurrentCommand(t *testing.T) {
	root := create(t, testGroup)
	other, err := Open(root)
	require.NoError(t, err)
	requireAddRefused(t, root, "another init or apply")
	other.Close()
	require.NoError(t, os.WriteFile(filepath.Join(root, "private/app.pass"), nil, 0o600))
	requireAddRefused(t, root, "app.pass")
}

func requireAddRefused(t *testing.T, root, reason string) {
	t.Helper()
	before := readTree(t, root)
	_, err := Add(root, "main", []string{"e.test"}, createdAt)
	require.ErrorContains(t, err, reason)
	require.Equal(t, before, readTree(t, root))
}

func appendLine(t *testing.T, root, name, line string) {
	require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(readTree(t, root)[name]+line+"\n"), 0o600))
}

// Rule: M-51.
func TestEditsReachEveryHost(t *testing.T) {
	root := create(t, testGroup)
	appendLine(t, root, "server.conf", "user billing on ~*")
	appendLine(t, root, "private/app.pass", "second")
	appendLine(t, root, "b.test/local.conf", "hz 20")
	addAndRenew(t, root, createdAt)
	files := readTree(t, root)
	for _, host := range []string{"b.test", "d.test"} {
		require.Contains(t, files[host+"/server.conf"], "user billing on ~* "+acl.HashRule(strings.TrimSpace(files["private/billing.pass"])))
		require.Equal(t, []string{files["clients/app.pass"], "second"}, strings.Fields(files[host+"/app.pass"]))
		require.Contains(t, files[host+"/sentinel.conf"], "parallel-syncs main 3\n")
	}
	require.Contains(t, files, "b.test/local.conf")
	appendLine(t, root, "b.test/server.conf", "hz 30")
	requireAddRefused(t, root, "b.test/server.conf is derived")
}

// Rule: M-21, M-51.
func TestRemovedHostsStaySeedsUntilTheyHaveLeft(t *testing.T) {
	root := create(t, testGroup)
	_, err := Remove(root, "main", testHosts[:1], createdAt)
	require.ErrorContains(t, err, "at least 3 hosts")
	_, err = Add(root, "main", []string{"x", "y", "z"}, createdAt)
	require.NoError(t, err)
	_, err = Remove(root, "main", testHosts, createdAt)
	require.NoError(t, err)
	d := derive(t, root)
	defer d.Close()
	require.ElementsMatch(t, testHosts, d.Removed())
	for _, host := range d.Removed() {
		require.Contains(t, string(d.Files["x"]["sentinel.conf"]), "monitor main "+host)
		require.NoError(t, d.Retire(host))
		require.NotContains(t, fmt.Sprint(readTree(t, root+"/x")), host)
	}
}

// Rule: M-20.
func TestGroupWithoutTLSHasNoCertificates(t *testing.T) {
	g := testGroup
	g.NoTLS = true
	root := create(t, g)
	files := readTree(t, root)
	for name, text := range files {
		if name != ignoreFile {
			require.NotRegexp(t, `\.(crt|key)\b`, name+" "+text)
		}
	}
	require.Equal(t, fmt.Sprintf("redis://app:%s@redis.test:6380", strings.TrimSpace(files["private/app.pass"])), files["clients/url"])
	_, err := Renew(root, "main", createdAt)
	require.ErrorContains(t, err, "--no-tls")
}

// Rule: M-51.
func TestSharedFileWithoutSettingsIsRefused(t *testing.T) {
	for _, name := range []string{"server.conf", "sentinel.conf"} {
		for _, text := range []string{"", "# comment\rport 6379\r"} {
			root := create(t, testGroup)
			require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
			requireAddRefused(t, root, name+" has no settings")
		}
	}
}

func derive(t *testing.T, root string) *Directory {
	t.Helper()
	d, err := Open(root)
	require.NoError(t, err)
	require.NoError(t, d.Derive(d.Hosts))
	return d
}

// Rule: M-21.
func TestEndpointCanChangeAndRemovalWarnsWithoutOne(t *testing.T) {
	root := create(t, testGroup)
	later := createdAt.Add(time.Hour)
	_, err := SetEndpoint(root, "main", "new.test", later)
	require.NoError(t, err)
	files := readTree(t, root)
	require.Contains(t, files["clients/url"], "@new.test:")
	require.NoError(t, verify(t, files, "b.test", "new.test", later))
	require.NoError(t, verify(t, files, "b.test", "redis.test", later), "applications need time to switch")
	_, err = Add(root, "main", []string{"x", "y"}, later)
	require.NoError(t, err)
	text, err := Remove(root, "main", testHosts[:1], later)
	require.NoError(t, err)
	require.NotContains(t, text, "URL")
	_, err = SetEndpoint(root, "main", "", later)
	require.NoError(t, err)
	text, err = Remove(root, "main", []string{"b.test"}, later)
	require.NoError(t, err)
	require.Contains(t, text, "URL named b.test")
}

// Rule: M-66.
func TestWitnessIsNeverListedAsAServer(t *testing.T) {
	g, root := testGroup, t.TempDir()
	g.Witnesses = []string{"old-witness"}
	text, err := Create(root, g, []string{"a", "b"}, createdAt)
	require.NoError(t, err)
	require.Contains(t, text, "asynchronous")
	_, err = Remove(root, "main", []string{"a"}, createdAt)
	require.ErrorContains(t, err, "at least 2 hosts with a server")
	_, err = Add(root, "main", nil, createdAt, "new-witness")
	require.NoError(t, err)
	_, err = Remove(root, "main", g.Witnesses, createdAt)
	require.NoError(t, err)
	d := derive(t, root)
	defer d.Close()
	require.True(t, d.Files["new-witness"].IsWitness())
	require.NotContains(t, string(d.Files["new-witness"]["profile"]), ":16379")
	require.NotRegexp(t, "witness|sync-replicas", string(d.Files["a"]["sentinel.conf"]))
	require.Contains(t, string(d.Files["a"]["supervisor.conf"]), "old-witness:26379")
}

// Rule: M-51, M-62.
func TestCheckoutOfAnEarlierReleaseWithCRLF(t *testing.T) {
	root := copyGroup(t, "../../../testdata/releases/b5fb9af5/group")
	before := readTree(t, root)
	for name, text := range before {
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(strings.ReplaceAll(text, "\n", "\r\n")), 0o600))
	}
	appendLine(t, root, "private/app.pass", "second ")
	require.NoError(t, os.Chmod(filepath.Join(root, "private/ca.key"), 0o644))
	d := derive(t, root)
	defer d.Close()
	generated := regexp.MustCompile(`(user local-proxy .*) #\w+`)
	withLF := upgradedTree(t, "../../../testdata/releases/b5fb9af5/group")["b.test/server.conf"]
	require.Equal(t, generated.ReplaceAllString(withLF, "$1"), generated.ReplaceAllString(string(d.Files["b.test"]["server.conf"]), "$1"))
	require.Regexp(t, "app.pass has a leading or trailing space", fmt.Sprint(d.Warnings()))
	key, err := os.Stat(filepath.Join(root, "private/ca.key"))
	require.NoError(t, err)
	require.EqualValues(t, 0o600, key.Mode().Perm())
}

// Rule: M-66.
func TestOnlyTwoServersWaitForTheMaster(t *testing.T) {
	const setting = "\n#gosentinel wait-for-master main yes\n"
	require.NotContains(t, readTree(t, create(t, testGroup))["sentinel.conf"], setting)

	root, witnessed := filepath.Join(t.TempDir(), "main"), testGroup
	witnessed.Witnesses = testHosts[2:]
	_, err := Create(root, witnessed, testHosts[:2], createdAt)
	require.NoError(t, err)
	require.Contains(t, readTree(t, root)["sentinel.conf"], setting)
}

// Rule: G-54.
func TestOnlyASynchronousGroupReplacesALostHostEarly(t *testing.T) {
	const setting = "\n#gosentinel unreachable-after main 1s\n"
	require.Contains(t, readTree(t, create(t, testGroup))["sentinel.conf"], setting)
	async := testGroup
	async.Async = true
	require.NotContains(t, readTree(t, create(t, async))["sentinel.conf"], "unreachable-after")
}

// Rule: K-8.3.
func TestNewGroupLimitsRequests(t *testing.T) {
	require.Contains(t, readTree(t, create(t, testGroup))["sentinel.conf"], "\nclient-query-buffer-limit 1mb\n")
}
