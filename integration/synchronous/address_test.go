package synchronous

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// A server that the Sentinel knows by its IP confirms writes when it announces a host name.
//
// Rule: SY-8.
func TestMemberAnnouncesHostName(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), testbed.ClusterOptions{
		Kinds: oneSentinel, DownAfter: neverDown, Lines: []string{modeOn, "sentinel resolve-hostnames yes"},
	})
	// The name is already resolved when the second replica announces it, so the Sentinel keeps its IP.
	for _, r := range g.Redis[1:] {
		do(t, r, "CONFIG", "SET", "replica-announce-ip", "localhost")
		do(t, r, "CLIENT", "KILL", "TYPE", "master")
		want := "localhost:" + strconv.Itoa(r.Port)
		fixture.Until(t, patience, func() error {
			members := field(do(t, g.Sentinels[0], "SENTINEL", "SYNC", g.Name), "members").Elems
			if !slices.ContainsFunc(members, func(m resp.Value) bool { return field(m, "address").Str == want }) {
				return fmt.Errorf("%s is not a member", want)
			}
			return nil
		})
	}
	g.Redis[1].Kill()
	g.proxy(t).awaitWritable(t)
}
