package versions

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/acl"
)

// A server that permits one of these rejects its negative timeout.
var blockingPops = strings.Split("blpop k -1;brpop k -1;brpoplpush k k -1;blmove k k left left -1;blmpop -1 1 k left;"+
	"bzpopmin k -1;bzpopmax k -1;bzmpop -1 1 k min;blmovem k k left left -1;bzmove k k min -1;xreadgroup group g c block -1 streams k >", ";")

// deniedForBlockingPops logs in as the user u, and returns the rules that the server shows it to lack.
func deniedForBlockingPops(t *testing.T, server *testbed.Redis) (missing []string) {
	c, err := server.Dial()
	require.NoError(t, err)
	defer c.Close()
	require.NoError(t, c.Login("u", "p"))
	isPermitted := func(command string) bool {
		_, err := c.Do(strings.Fields(command)...)
		return err == nil || strings.Contains(err.Error(), "timeout is negative")
	}
	if !slices.ContainsFunc(blockingPops, isPermitted) {
		return nil
	}
	if !isPermitted("client id") {
		missing = append(missing, "+client|id")
	}
	if !isPermitted("client unblock 999999") {
		missing = append(missing, "+client|unblock")
	}
	return missing
}

// Random users get the same verdict from their rules, from ACL LIST and from the server, and the suggested rules suffice.
//
// Rule: M-39.
func TestBlockingPopPermissions(t *testing.T) {
	t.Parallel()
	names := strings.Fields("@all @all @write @read @list @sortedset @stream @blocking @slow @fast @admin @dangerous @connection client client|id client|unblock blpop bzmpop")
	fixture.EachServer(t, func(t *testing.T, programs testbed.Programs) {
		server, err := fixture.BedOf(t, programs).Redis("server", testbed.RedisOptions{})
		require.NoError(t, err)
		setUser := func(rules ...string) error {
			_, err := server.Do(append([]string{"ACL", "SETUSER", "u"}, rules...)...)
			return err
		}
		version := acl.ServerVersion{Valkey: programs.Release.Is("valkey"), Major: programs.Release.Major, Minor: programs.Release.Minor}
		// The advice for a user without blocking pops ends the warning, and keeps the other commands of that category.
		withoutPops := strings.Fields("reset on >p ~k +@all -@dangerous -@blocking +xread +wait")
		require.NoError(t, setUser(withoutPops...))
		require.Empty(t, deniedForBlockingPops(t, server))
		require.Empty(t, acl.MissingForBlockingPops(withoutPops, version))
		random, named := rand.New(rand.NewPCG(1, 1)), 0
		for range 300 {
			rules := []string{"reset", "on", ">p", "~k"}
			for range 1 + random.IntN(5) {
				rules = append(rules, []string{"+", "+", "-"}[random.IntN(3)]+names[random.IntN(len(names))])
			}
			if random.IntN(4) == 0 {
				rules = append(rules, "(~k", "+"+names[random.IntN(len(names))]+")")
			}
			if err := setUser(rules...); err != nil {
				require.True(t, version.Major == 6, "%q: %v", rules, err) // it lacks selectors and some of these names
				continue
			}
			want := deniedForBlockingPops(t, server)
			require.Equal(t, want, acl.MissingForBlockingPops(rules, version), "%q", rules)
			list, err := server.Do("ACL", "LIST")
			require.NoError(t, err)
			listed := strings.Fields(list.Elems[1].Str)[2:]
			require.Equal(t, want, acl.MissingForBlockingPops(listed, version), "%q", listed)
			require.NoError(t, setUser(want...))
			require.Empty(t, deniedForBlockingPops(t, server), "%q", rules)
			named += min(1, len(want))
		}
		require.NotZero(t, named)
	})
}
