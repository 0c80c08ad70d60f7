package proxy

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// redisServers are real ones.
func redisServers(t *testing.T, n int) (all []*testbed.Redis) {
	t.Helper()
	programs := testbed.Find("")
	if programs.Redis == "" {
		t.Skip("skipped for want of redis-server")
	}
	bed, err := testbed.New(programs)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, bed.Close()) })
	for k := range n {
		r, err := bed.Redis("redis"+itoa(k+1), testbed.RedisOptions{})
		require.NoError(t, err)
		all = append(all, r)
	}
	return all
}

// Rule: P-44: the server says of each command what it may do.
func TestClassesAgainstTheServer(t *testing.T) {
	reply, err := redisServers(t, 1)[0].Do("COMMAND")
	require.NoError(t, err)
	require.Greater(t, len(reply.Elems), 200)

	known := map[string]bool{}
	for _, c := range reply.Elems {
		name, flags := c.Elems[0].Str, testbed.Texts(c.Elems[2])
		known[name] = true
		is, _ := classify([][]byte{[]byte(name), []byte("a")})
		has := func(flag string) bool { return slices.Contains(flags, flag) }
		switch {
		case has("blocking") && has("write") && name != "xreadgroup": // which blocks by an argument
			require.Equal(t, blocks, is, name)
		case has("write"), has("admin") && !has("no_multi"):
			require.Contains(t, []class{writes, refused}, is, name)
		case has("readonly"):
			require.Equal(t, reads, is, name)
		}
	}
	for name := range classes {
		require.True(t, known[name] || name == "waitaof", "%s is no command", name) // new in 7.2
	}
}

// Rule: P-44.
func TestClassify(t *testing.T) {
	for _, c := range []struct {
		request string
		class   class
		forever bool
	}{
		{"get a", reads, false},
		{"GeT a", reads, false},
		{"set a 1", writes, false},
		{"unheard of", writes, false},
		{"averyveryveryveryverylongnameofacommand", writes, false},
		{"blpop a b 0", blocks, true},
		{"blpop a 0.0", blocks, true},
		{"blpop a 1.5", blocks, false},
		{"blmpop 0 1 a left", blocks, true},
		{"bzmpop 10 1 a min", blocks, false},
		{"xread count 1 streams block 0", reads, false},
		{"xread BLOCK 0 streams a $", blocks, true},
		{"xreadgroup group g c block 100 streams a >", blocks, false},
		{"xreadgroup group g c streams a >", writes, false},
		{"xreadgroup group streams c BLOCK 0 streams a >", blocks, true},
		{"xreadgroup group block 0 streams a >", writes, false},
		{"wait 1 0", waits, false},
	} {
		class, forever := classify(words(c.request))
		require.Equal(t, c.class, class, c.request)
		require.Equal(t, c.forever, forever, c.request)
	}
}

func words(request string) (args [][]byte) {
	for _, w := range strings.Fields(request) {
		args = append(args, []byte(w))
	}
	return args
}
