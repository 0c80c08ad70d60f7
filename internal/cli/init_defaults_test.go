package cli

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/bootstrap"
)

// generate runs init once with each list of arguments, and returns the group's files.
func generate(t *testing.T, runs ...string) map[string]string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "m")
	for _, args := range runs {
		status, out := runInit(dir, "m "+args)
		require.Zero(t, status, out)
	}
	return privateFiles(t, dir)
}

// Rule: M-20.
func TestInitGeneratesDistinctPasswords(t *testing.T) {
	const minLength = 26 // 128 bits in base 32
	seen := map[string]string{}
	for range 2 {
		files := generate(t, "a b c")
		for _, user := range strings.Fields("admin app hello peer replica sentinel server viewer") {
			password := files["a/"+user+".pass"]
			require.GreaterOrEqual(t, len(password), minLength, user)
			require.Empty(t, seen[password], "the password of %s is used twice", user)
			seen[password] = user
			for _, dir := range []string{"b/", "c/", "private/"} {
				require.Equal(t, password, files[dir+user+".pass"], dir+user)
			}
		}
	}
}

// Rule: M-20, M-21.
func TestInitDerivesModeAndQuorum(t *testing.T) {
	syncLine := regexp.MustCompile(`(?m)^#gosentinel sync-replicas m 1$`)
	for _, tc := range []struct {
		args   string
		quorum int
		isSync bool
	}{
		{"a", 1, false},
		{"a b", 2, false},
		{"a b c", 2, true},
		{"a,b,c --valkey --no-tls", 2, true},
		{"a b c --async", 2, false},
		{"a b c d", 3, true},
		{"a b c d e", 3, true},
	} {
		files := generate(t, tc.args, "--add z")
		// An added host must agree with the running ones, whatever the group's size is now.
		for _, name := range []string{"a/sentinel.conf", "z/sentinel.conf"} {
			require.Equal(t, tc.isSync, syncLine.MatchString(files[name]), "%s of %s", name, tc.args)
			require.Contains(t, files[name], fmt.Sprintf("\nsentinel monitor m a 6379 %d\n", tc.quorum))
		}
	}
}

// Rule: M-20, M-21.
func TestInitCertificatesHaveTheEndpoint(t *testing.T) {
	for _, endpoint := range []string{"Redis.test", "192.0.2.9", "[2001:db8::9]"} {
		files := generate(t, "a.test 192.0.2.2 --endpoint "+endpoint, "--add c.test", "--renew")
		require.Contains(t, files["clients/url"], "@"+strings.ToLower(endpoint)+":6380")
		checked := 0
		for name, text := range files {
			dir, file := path.Split(name)
			if file != "tls.crt" {
				continue
			}
			pair, err := tls.X509KeyPair([]byte(text), []byte(files[dir+"tls.key"]))
			require.NoError(t, err)
			require.NoError(t, pair.Leaf.VerifyHostname(endpoint), name)
			require.NoError(t, pair.Leaf.VerifyHostname(path.Base(dir)), name)
			checked++
		}
		require.Equal(t, 6, checked, "each of three hosts has a first and a renewed certificate")
	}
}

// Rule: M-20.
func TestInitPortOffsetMovesEveryPort(t *testing.T) {
	ports := func(args string) (all []int) {
		var g bootstrap.Group
		require.NoError(t, json.Unmarshal([]byte(generate(t, "10.0.0.1 10.0.0.2 10.0.0.3 "+args)["private/group.json"]), &g))
		return []int{g.ServerPort, g.ProxyPort, g.SentinelPort, g.ProbePort}
	}
	require.Equal(t, []int{6479, 6480, 26479, 16479}, ports("--port-offset 100"))
	require.Equal(t, []int{7100, 6480, 26479, 16479}, ports("--port-offset 100 --shards 3"))
	require.Equal(t, []int{6479, 9000, 26479, 16479}, ports("--port-offset 100 --proxy-port 9000"))

	status, out := runInit(filepath.Join(t.TempDir(), "m"), "m a b c --port-offset 50000")
	require.Equal(t, statusUsage, status)
	require.Contains(t, out, "invalid port")
}
