package slots

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/resp"
	"gosentinel/internal/testkit/testbed"
)

// Rule: P-46, P-53, P-72: what a server answers to scripts that it does not begin with is proof, what comes out of them is none.
func TestProofsOfAServer(t *testing.T) {
	r := server(t)
	node, err := testbed.Dial(server(t, "cluster-enabled yes").Addr(), "")
	require.NoError(t, err)
	defer node.Close()
	at, err := r.Dial()
	require.NoError(t, err)
	defer at.Close()
	check := func(proof bool, c *testbed.Client, words ...string) {
		t.Helper()
		v, _ := c.Do(words...) // the error is the answer
		require.Equal(t, resp.Error, v.Kind, "%q", v.Str)
		require.Equal(t, proof, IsProof(resp.AppendCommand(nil, words...), []byte("-"+v.Str+"\r\n"), int(Of([]byte("a")))), v.Str)
	}
	do := func(c *testbed.Client, words ...string) {
		t.Helper()
		_, err := c.Do(words...)
		require.NoError(t, err)
	}
	do(at, "FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return redis.call('INCR', 'a') end)")
	do(at, "REPLICAOF", "127.0.0.1", "1")
	check(true, at, "SET", "a", "1")
	check(true, at, "EVAL", "#!lua\nreturn redis.call('INCR', 'a')", "0")
	check(true, at, "FCALL", "f", "0")
	check(false, at, "EVAL", "redis.call('PUBLISH', 'x', 'y') return redis.call('INCR', 'a')", "0")
	do(at, "CONFIG", "SET", "replica-serve-stale-data", "no")
	check(true, at, "EVAL", "return 1", "0")
	do(at, "REPLICAOF", "NO", "ONE")
	check(false, at, "EVAL", "redis.call('INCR', 'a') return redis.error_reply('MASTERDOWN x')", "0")

	do(node, "CLUSTER", "ADDSLOTSRANGE", "0", "100")
	check(true, node, "EVAL", "return 1", "1", "a") // its slot is not served, or the cluster is down
	do(node, "CONFIG", "SET", "cluster-require-full-coverage", "no")
	check(true, node, "EVAL", "return 1", "1", "a")
}
