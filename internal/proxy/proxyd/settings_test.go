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
	require.Equal(t, Settings{
		Listen: []string{"127.0.0.1:6379", "unix:/run/redis.sock"}, Master: "mymaster",
		Sentinels: []string{"s1:26379", "s2:26379", "s3:26379", "s4:26379"}, User: "proxy", Password: "s3cret",
		Map: map[string]string{"172.17.0.2:6379": "127.0.0.1:7001"}, Lease: 500 * time.Millisecond, Drain: time.Millisecond, Clients: 7, Threads: 2, TLS: TLS{Clients: "yes"},
		ClientBuffer: 256 << 20,
	}, s)
}

// Rule: P-6: all that is wrong is told at once.
func TestParseTellsAllThatIsWrong(t *testing.T) {
	file := write(t, "proxy.conf", "listen 6379\nlisten\nhold soon\nlease 50\nmaster a b\nmaster \"a\nnonsense 1\nsentinel s1\nsentinel-pass-file /nowhere/at/all\n")
	_, err := Parse([]string{file, "--threads", "0"})
	require.Error(t, err)
	for _, want := range []string{
		":1: listen: expected <host>:<port>, unix:<path> or fd:<number>",
		":2: listen: wrong number of values",
		":3: hold: expected a number from 0 to 60000",
		":4: lease: expected a number from 100 to 1000",
		":5: master: wrong number of values",
		":6: unbalanced quotes",
		":7: nonsense: unknown option",
		":8: sentinel: expected <host>:<port>",
		":9: sentinel-pass-file: open /nowhere/at/all",
		"--threads: expected a number from 1 to 256",
		"missing required option: master", "missing required option: sentinel",
	} {
		require.ErrorContains(t, err, want)
	}
	require.Len(t, strings.Split(err.Error(), "\n"), 12)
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
	for _, wrong := range [][]string{{"--cluster", "db1"}, {"--cluster-shard", "db1:1", "db2:1"}, {"--cluster", "db1:1", "--master", "mm"}, {"--cluster", "db1:1", "--read-only-listen", "127.0.0.1:2"}, {"--cluster", "db1:1", "--lease", "500"}} {
		_, err := Parse(append(wrong, "--listen", "127.0.0.1:1"))
		require.Error(t, err, "%q", wrong)
	}
}
