package synchronous

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Rule: SY-26.
func TestUserWithoutInfoIsDeniedOnce(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		g := pair(t, fixture.BedOf(t, server))
		do(t, g.Redis[0], "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "-info")
		c := g.proxy(t).client(t)
		require.NoError(t, c.Login("app", "secret"))
		denials := func() (n int64) {
			for _, entry := range do(t, g.Redis[0], "ACL", "LOG").Elems {
				n += field(entry, "count").Int
			}
			return n
		}
		do(t, c, "SET", "n", "0")
		first := denials()
		for n := range 50 {
			require.EqualValues(t, n+1, do(t, c, "INCR", "n").Int)
		}
		require.Equal(t, first, denials())
	})
}

// Rule: SY-27.
func TestKilledConnectionIsReplacedInTheBackground(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		g := pair(t, fixture.BedOf(t, server))
		master := g.Redis[0]
		do(t, master, "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all")
		c := g.proxy(t).client(t)
		require.NoError(t, c.Login("app", "secret"))
		do(t, c, "SET", "n", "0")
		killed := do(t, master, "CLIENT", "KILL", "USER", "app").Int
		require.Positive(t, killed)
		fixture.Until(t, patience, func() error {
			open := strings.Count(do(t, master, "CLIENT", "LIST").Str, "user=app")
			if open < int(killed) {
				return fmt.Errorf("%d of %d connections are back", open, killed)
			}
			return nil
		})
		require.EqualValues(t, 1, do(t, c, "INCR", "n").Int)
	})
}

// Rule: SY-28.
func TestMasterOnAnUnpreferredServerIsReported(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	g := pair(t, fixture.Bed(t))
	await := func(pattern string, args ...string) (out []byte) {
		fixture.Until(t, patience, func() (err error) {
			out, err = exec.Command(g.bed.Programs.Ours, append(args, "--sentinel", g.Sentinels[0].Addr())...).CombinedOutput()
			if err != nil || !regexp.MustCompile(pattern).Match(out) {
				return fmt.Errorf("%q: %v: %s", args, err, out)
			}
			return nil
		})
		return out
	}
	do(t, g.Redis[0], "CONFIG", "SET", "replica-priority", "10")
	await("", "failover", g.Name, "--yes")
	command := "failover " + g.Name + " --to " + g.Redis[0].Addr()
	await(command, "status")
	await(command, "doctor", "--check", "sentinel-findings")
	await("", strings.Fields(command+" --yes")...)
	g.awaitMode(t, "active", 2)
	require.NotContains(t, string(await("", "status")), "master-not-preferred")
}
