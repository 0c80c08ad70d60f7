package launcher

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
)

// usual is what a proxy has of its Sentinel that its lines do not say.
const usual = "\"drain\" \"500\" \n"

// rootHost is a conf.Host for configurations that name no files.
type rootHost struct{ conf.Host }

func (rootHost) Getwd() string { return "/" }

// proxiesOf reads the proxies of a sentinel.conf.
func proxiesOf(t *testing.T, lines ...string) ([]*proxy, error) {
	t.Helper()
	cfg, err := conf.Load(rootHost{}, conf.Checks{}, conf.Input{Args: conf.Args{Stdin: true}, Stdin: []byte(strings.Join(lines, "\n"))})
	require.NoError(t, err)
	s, err := New(cfg)
	if err != nil {
		return nil, err
	}
	return s.proxies, nil
}

// What the child reads: the lines as they stand, behind what they leave out, as the last
// one wins. It listens on what the parent has opened.
//
// Rule: P-1, P-2, P-3.
func TestProxyLines(t *testing.T) {
	const listen, master = "#gosentinel proxy app listen 10.0.0.5:6379 unix:/run/app", "#gosentinel PROXY app master mm"
	const rest = `"master" "mm" ` + "\n" + `"listen" "fd:4" ` + "\n" + `"listen" "fd:5" ` + "\n"
	for _, tc := range []struct {
		name  string
		lines []string
		want  string
	}{
		{"nothing else", nil, `"sentinel" "127.0.0.1:26379" ` + "\n"},
		{"an address", []string{"bind -::1 10.0.0.1", "port 5"}, `"sentinel" "[::1]:5" ` + "\n"},
		{"all addresses of IPv6", []string{"bind ::*"}, `"sentinel" "[::1]:26379" ` + "\n"},
		{"requirepass", []string{"requirepass \"a b\""}, `"sentinel" "127.0.0.1:26379" ` + "\n" + `"sentinel-pass" "a b" ` + "\n"},
		{"sentinel-pass", []string{"requirepass x", "sentinel sentinel-pass y", "sentinel sentinel-user z"},
			`"sentinel" "127.0.0.1:26379" ` + "\n" + `"sentinel-pass" "y" ` + "\n" + `"sentinel-user" "z" ` + "\n"},
		{"credentials of its own", []string{"requirepass x", "#gosentinel proxy app sentinel-pass y"},
			`"sentinel" "127.0.0.1:26379" ` + "\n" + `"sentinel-pass" "y" ` + "\n"},
		{"other Sentinels", []string{"port 0", "#gosentinel proxy app sentinel s1 26379"}, `"sentinel" "s1" "26379" ` + "\n"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			proxies, err := proxiesOf(t, append(tc.lines, listen, master)...)
			require.NoError(t, err)
			require.Len(t, proxies, 1)
			require.Equal(t, []string{"10.0.0.5:6379", "unix:/run/app"}, proxies[0].listen)
			require.Equal(t, usual+tc.want+rest, string(proxies[0].text()))
		})
	}
}

// An address before a Redis Cluster needs neither a master nor a Sentinel.
//
// Rule: P-1, P-3, P-70, P-77.
func TestProxyLinesOfACluster(t *testing.T) {
	for option, want := range map[string]string{"cluster db1:7000 db2:7000": `"cluster" "db1:7000" "db2:7000"`, "cluster-shard db1 6381": `"cluster-shard" "db1" "6381"`} {
		proxies, err := proxiesOf(t, "port 0", "#gosentinel proxy app listen 127.0.0.1:1", "#gosentinel proxy app "+option)
		require.NoError(t, err)
		require.Equal(t, usual+want+" \n"+`"listen" "fd:4" `+"\n", string(proxies[0].text()))
	}
	_, err := proxiesOf(t, "#gosentinel proxy app listen 127.0.0.1:1", "#gosentinel proxy app cluster db1:7000", "#gosentinel proxy app master mm")
	require.ErrorContains(t, err, "cannot be used with cluster or cluster-shard")
}

// All that is wrong is told at once, each with its line.
//
// Rule: P-1.
func TestWrongProxyLines(t *testing.T) {
	_, err := proxiesOf(t, "port 0",
		"#gosentinel proxy a listen 127.0.0.1:1 127.0.0.1:2",
		"#gosentinel proxy a listens 127.0.0.1:1",
		"#gosentinel proxy a hold soon",
		"#gosentinel proxy a",
		"#gosentinel proxy a.b master mm",
		"#gosentinel proxy b listen 0.0.0.0:2",
		"#gosentinel proxy b listen 127.0.0.2:1 unix:/x unix:/x",
		"#gosentinel proxy b sentinel s1:1",
		"#gosentinel proxy c master mm",
		"#gosentinel proxy c read-only-listen 127.0.0.1:2",
		"#gosentinel proxy c control unix:/x",
		"#gosentinel proxy c tls-listen 127.0.0.1:3",
		"#gosentinel proxy c sentinel s1:1",
	)
	require.Error(t, err)
	require.Equal(t, []string{
		"line 3: '#gosentinel proxy a listens 127.0.0.1:1': unknown option; did you mean 'listen'?",
		"line 4: '#gosentinel proxy a hold soon': expected a duration from 0 to 60000 ms, as a number of milliseconds or with a unit (ms, s, m, h)",
		"line 5: '#gosentinel proxy a': expected #gosentinel proxy <id> <option> <value>",
		"line 6: '#gosentinel proxy a.b master mm': a proxy ID must be 1 to 32 letters, digits, hyphens or underscores",
		"line 7: '#gosentinel proxy b listen 0.0.0.0:2': proxy a already listens on 127.0.0.1:2",
		"line 8: '#gosentinel proxy b listen 127.0.0.2:1 unix:/x unix:/x': proxy b already listens on unix:/x",
		"line 11: '#gosentinel proxy c read-only-listen 127.0.0.1:2': proxy a already listens on 127.0.0.1:2",
		"line 12: '#gosentinel proxy c control unix:/x': proxy b already listens on unix:/x",
		"line 2: '#gosentinel proxy a listen 127.0.0.1:1 127.0.0.1:2': proxy a requires a 'master' line",
		"line 2: '#gosentinel proxy a listen 127.0.0.1:1 127.0.0.1:2': proxy a requires a 'sentinel' line because this Sentinel has no plain TCP port",
		"line 7: '#gosentinel proxy b listen 0.0.0.0:2': proxy b requires a 'master' line",
		"line 10: '#gosentinel proxy c master mm': proxy c: tls-listen needs tls-cert-file and tls-key-file",
		"line 10: '#gosentinel proxy c master mm': proxy c: tls-listen without 'tls-auth-clients no' needs tls-ca-cert-file or tls-ca-cert-dir",
	}, strings.Split(err.Error(), "\n"))
}

// A certificate that cannot be read is found at the start, and not by a process that ends again and again.
//
// Rule: P-1, P-100.
func TestProxyWithoutItsCertificate(t *testing.T) {
	_, err := proxiesOf(t, "#gosentinel proxy a listen 127.0.0.1:1", "#gosentinel proxy a master mm", "#gosentinel proxy a tls-listen 127.0.0.1:2",
		"#gosentinel proxy a tls-cert-file /nowhere/at/all", "#gosentinel proxy a tls-key-file /nowhere/at/all")
	require.EqualError(t, err, "line 1: '#gosentinel proxy a listen 127.0.0.1:1': proxy a: Failed to load certificate: /nowhere/at/all: No such file or directory")
}

// Rule: P-1.
func TestProxyWithoutAListener(t *testing.T) {
	_, err := proxiesOf(t, "#gosentinel proxy a master mm")
	require.ErrorContains(t, err, "proxy a requires a 'listen' or 'tls-listen' line")
}
