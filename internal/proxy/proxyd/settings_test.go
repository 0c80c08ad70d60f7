package proxyd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func write(t *testing.T, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// Rule: P-6, P-119: a file, and options that win.
func TestParse(t *testing.T) {
	pass := write(t, "pass", "s3cret\n")
	file := write(t, "proxy.conf", `# before mymaster
listen 127.0.0.1:6379
listen unix:/run/redis.sock
master "mymaster"
sentinel s1 26379
sentinel s2:26379

sentinel-user proxy
sentinel-pass-file `+pass+`
map 172.17.0.2:6379 127.0.0.1:7001
hold 100
`)
	s, err := Parse([]string{file, "--hold", "0", "--sentinel", "s3:26379", "s4:26379", "--lease", "500", "--max-clients", "7", "--threads", "2", "--drain", "1"})
	require.NoError(t, err)
	require.Equal(t, map[string]string{"sentinel-pass": "s3cret"}, s.WatchPasswordFiles().Passwords())
	s.passwordFiles = nil
	require.Equal(t, Settings{
		NodeTimeout: defaultNode,
		Listen:      []string{"127.0.0.1:6379", "unix:/run/redis.sock"}, Master: "mymaster",
		Sentinels: []string{"s1:26379", "s2:26379", "s3:26379", "s4:26379"}, User: "proxy", Password: "s3cret",
		Map: map[string]string{"172.17.0.2:6379": "127.0.0.1:7001"}, Lease: 500 * time.Millisecond, Drain: time.Millisecond, Clients: 7, Threads: 2, TLS: TLS{Clients: "yes"},
		ManagedBy: "no", ClientBuffer: 256 << 20,
	}, s)
}

// Rule: P-6: all that is wrong is told at once.
func TestParseTellsAllThatIsWrong(t *testing.T) {
	file := write(t, "proxy.conf", "listen db\nlisten\nhold soon\nlease 50\nmaster a b\nmaster \"a\nnonsense 1\nsentinel s1:263790\nsentinel-pass-file /nowhere/at/all\n")
	_, err := Parse([]string{file, "--threads", "0"})
	require.Error(t, err)
	for _, want := range []string{
		`:1: listen: invalid address "db"`,
		":2: listen: wrong number of values",
		":3: hold: expected a duration from 0 to 60000 ms",
		":4: lease: expected a duration from 100 to 1000 ms",
		":5: master: wrong number of values",
		":6: unbalanced quotes",
		":7: nonsense: unknown option",
		`:8: sentinel: invalid address "s1:263790": the port must be`,
		":9: sentinel-pass-file: open /nowhere/at/all",
		"--threads: expected a number from 1 to 256",
		"missing required option: master",
	} {
		require.ErrorContains(t, err, want)
	}
	require.Len(t, strings.Split(err.Error(), "\n"), 11)
	_, err = Parse([]string{"/nowhere/at/all"})
	require.ErrorContains(t, err, "no such file")
}

// Rule: P-70, P-77, P-119: a cluster in the place of a master and its Sentinels.
func TestParseCluster(t *testing.T) {
	s, err := Parse([]string{"--listen", "127.0.0.1:1", "--cluster", "db1:7000", "db2:7000", "--cluster-user", "u", "--cluster-pass-file", write(t, "pass", "s3cret\n"), "--cross-slot-mset", "yes"})
	require.NoError(t, err)
	require.Equal(t, []string{"db1:7000", "db2:7000"}, s.seeds())
	require.Equal(t, []string{"u", "s3cret"}, []string{s.ClusterUser, s.ClusterPassword})
	require.True(t, s.SplitMSet)
	s, err = Parse([]string{"--listen", "127.0.0.1:1", "--cluster-shard", "db3", "7000", "--cluster", "db1:7000"})
	require.NoError(t, err)
	require.Equal(t, []string{"db3:7000", "db1:7000"}, s.seeds())
	for _, wrong := range [][]string{{"--cluster", "db1:"}, {"--cluster-shard", "db1:1", "db2:1"}, {"--cluster", "db1:1", "--master", "mm"}, {"--cluster", "db1:1", "--lease", "500"}} {
		_, err := Parse(append(wrong, "--listen", "127.0.0.1:1"))
		require.Error(t, err, "%q", wrong)
	}
}

// Rule: P-6: each form means the same as the canonical one.
func TestParseAcceptsCommonForms(t *testing.T) {
	want, err := parse("", `listen :6380 127.0.0.1:6381 unix:/run/a,b
master mm
sentinel s1:26379 127.0.0.1:2 [::1]:3 s4:26379
sentinel-user proxy
sentinel-pass #p@ss
tls-sentinel yes
tls-master yes
tls-auth-clients no
hold 1500
total-buffer-limit 1048576
map a b`, nil)
	require.NoError(t, err)
	got, err := parse("", "\ufeff# don't edit\r\nLISTEN *:6380, 6381 /run/a,b\r\nmaster mm # it's ours\r\nsentinel rediss://proxy:%23p%40ss@s1,:2 ::1 3\r\n"+
		"tls-master TRUE\r\ntls-auth-clients Off\r\nhttp 9121\r\nmap a b\r\n", []string{"--Hold=1.5s", "--sentinel=s4", "--total-buffer-limit", "1Mi", "--http=no"})
	require.NoError(t, err)
	got.sentinelURL = want.sentinelURL
	require.Equal(t, want, got)

	got, err = parse("", "listen :1\ncluster rediss://u:p@db1", nil)
	require.NoError(t, err)
	require.Equal(t, []any{[]string{"db1:6379"}, "u", "p", true}, []any{got.Cluster, got.ClusterUser, got.ClusterPassword, got.TLS.Master})
}

// Rule: P-6.
func TestParseNamesMalformedValues(t *testing.T) {
	for line, want := range map[string]string{
		"sentinel redis://a\nsentinel rediss://b":    "cannot be mixed",
		"sentinel redis://:hunter2@a,redis://:two@b": "same credentials",
		"sentinel rediss://a\ntls-sentinel no":       "contradicts",
		"sentinel redis://:hunter2@a:0":              "sentinel: invalid address",
		"sentinel-pass=hunter2":                      "without '='",
		"sentinel-pass\u00a0hunter2":                 "U+00A0",
		"sentinels a":                                "did you mean 'sentinel'?",
		"map a:1 b":                                  "map: expected two",
		"listen fd:x":                                "expected fd:<number>",
		"# a\rhold 1":                                "carriage return",
	} {
		_, err := parse("f", "listen :1\nmaster mm\nsentinel s\n"+line, nil)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hunter2")
	}
}
