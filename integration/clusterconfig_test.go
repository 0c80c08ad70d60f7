package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// What a file says of a cluster is a comment to the original: it rewrites the file and
// leaves these lines in their places, from which ours reads them again, and so on.
//
// Rule: CL-1, CL-10, C-92.
func TestClusterLinesBesideTheOriginal(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	bed := fixture.Bed(t)
	node, replica, peer := bed.Port(), bed.Port(), bed.Port() // unused ports
	lines := strings.Split(strings.NewReplacer("NODE", fmt.Sprint("127.0.0.1 ", node), "REPLICA", fmt.Sprint("127.0.0.1 ", replica),
		"PEER", fmt.Sprint("127.0.0.1 ", peer), "ADDRESS", fmt.Sprint("127.0.0.1:", node)).Replace(
		`# the cache
#gosentinel cluster cache NODE 2
#gosentinel cluster-seed cache REPLICA
#gosentinel cluster-set cache down-after-milliseconds 1000
#gosentinel cluster-set cache auth-pass "a 'b' #c"
#gosentinel cluster-failover cache crash
#gosentinel cluster-shard cache ADDRESS m1
sentinel monitor mm 127.0.0.1 0 2
# what follows is written by the program
#gosentinel shard monitor cache/m1 NODE 2
#gosentinel shard config-epoch cache/m1 7
#gosentinel shard leader-epoch cache/m1 8
#gosentinel shard known-replica cache/m1 REPLICA
#gosentinel shard known-sentinel cache/m1 PEER `+strings.Repeat("b", 40)), "\n")
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: lines})
	require.NoError(t, err)
	for i, kind := range []testbed.Kind{testbed.Ours, testbed.Original, testbed.Ours, testbed.Original, testbed.Ours} {
		if i > 0 {
			s.Kill()
			s.Kind = kind
			require.NoError(t, s.Up())
		}
		// A change of each, so that there is something to write.
		for _, words := range [][]string{{"SENTINEL", "SET", "mm", "failover-timeout", fmt.Sprint(1000 + i)}, {"SENTINEL", "FLUSHCONFIG"}} {
			v, err := s.Do(words...)
			require.NoError(t, err)
			require.Equal(t, "OK", v.Str)
		}
		text, err := s.File()
		require.NoError(t, err)
		require.Contains(t, text, fmt.Sprintf("\nsentinel failover-timeout mm %d\n", 1000+i))
		require.Contains(t, text, "\n"+strings.Join(lines, "\n")+"\n", "written by %v", kind)
		require.Equal(t, 11, strings.Count(text, "#gosentinel "))
		require.NotContains(t, s.Tail(1<<20), "no such cluster")
	}
}
