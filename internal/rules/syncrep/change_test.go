package syncrep

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: SY-1.
func TestTarget(t *testing.T) {
	lowered := Setting{Lowered: true}
	for _, c := range []struct {
		name     string
		settings []Setting
		want     int
	}{
		{"one Sentinel raises it", []Setting{{Replicas: 2}}, 2},
		{"the highest wins", []Setting{lowered, lowered, {Replicas: 1}}, 1},
		{"all respond", []Setting{{}, {}, {}}, 0},
		{"one does not respond", []Setting{{}, {}}, 1},
		{"a minority has lowered it", []Setting{lowered, {}}, 1},
		{"a majority has lowered it", []Setting{lowered, lowered}, 0},
	} {
		require.Equal(t, c.want, Target(1, c.settings, 3), c.name)
	}
}

// Rule: SY-8.
func TestPropose(t *testing.T) {
	three, four := record(3, 1).Members, record(4, 1).Members
	for name, c := range map[string]struct {
		change    func(s []Server)
		forgotten []replication.Addr
		want      []Member
	}{
		"a replica joins":      {func([]Server) {}, nil, four},
		"its link is down":     {func(s []Server) { s[3].Info.LinkUp = false }, nil, three},
		"it is not online":     {func(s []Server) { s[0].Info.Replicas[2].Online = false }, nil, three},
		"it has other data":    {func(s []Server) { s[3].Info.ReplID = "other" }, nil, three},
		"it has priority 0":    {func(s []Server) { s[3].Info.Priority = 0 }, nil, three},
		"it is excluded":       {func(s []Server) { s[3].Excluded = true }, nil, three},
		"it rewrites its file": {func(s []Server) { s[3].StaleFile = true }, nil, three},
		"a member rewrites":    {func(s []Server) { s[2].StaleFile = true }, nil, four},
		"it is older":          {func(s []Server) { runs(s, 8, 8, 8, 7) }, nil, three},
		"it is newer":          {func(s []Server) { runs(s, 7, 7, 7, 8) }, nil, four},
		"a member is older":    {func(s []Server) { runs(s, 8, 7, 8, 8) }, nil, []Member{member(0), member(2), member(3)}},
		"a member is down":     {func(s []Server) { s[1].Info = nil }, nil, four},
		"a member leaves":      {func(s []Server) { s[1].Info.Priority = 0 }, nil, []Member{member(0), member(2), member(3)}},
		"a member rejoins":     {func(s []Server) { s[3].Info, s[2].Info.RunID = nil, "new" }, nil, []Member{member(0), member(1), {addr(2), "new"}}},
		"k replicas remain":    {func(s []Server) { s[3].Info = nil }, []replication.Addr{addr(1), addr(2)}, three[:2]},
		"a process has moved":  {func(s []Server) { s[2].Info, s[3].Info.RunID, s[0].Info.Replicas[1].Online = nil, "run2", false }, nil, []Member{member(0), member(1), {addr(3), "run2"}}},
	} {
		r, servers := record(3, 1), group(10, 10, 10, 10)
		c.change(servers)
		next := r.Propose(1, servers, c.forgotten)
		require.Equal(t, c.want, next.Members, name)
		require.Equal(t, record(3, 1), r, "the old record is unchanged")
	}
	var none Record
	first, want := none.Propose(2, group(10, 10, 10), nil), record(3, 2)
	require.True(t, first.SameContent(&want))
	require.Zero(t, want.Propose(0, group(10, 10, 10), nil))
}

// runs gives each server a major version of Redis.
func runs(servers []Server, majors ...int) {
	for k, major := range majors {
		servers[k].Version = replication.Version{Major: major}
		servers[k].Info.Version = servers[k].Version
	}
}

// Rule: SY-15.
func TestOlderMember(t *testing.T) {
	r, servers := record(3, 1), group(10, 10, 10, 10)
	runs(servers, 8, 8, 8, 7)
	require.Equal(t, -1, r.OlderMember(servers), "the older replica is not a member")

	runs(servers, 7, 8, 7, 8)
	require.Equal(t, -1, r.OlderMember(servers))
	require.Zero(t, r.Followers(servers, 1))
	require.Equal(t, 2, r.Followers(servers, 2))

	promoted := r.Promoted(6, &servers[1], 10)
	require.Zero(t, promoted.OlderMember(servers), "the former master is older than the promoted server")
}

// Rule: SY-8.
func TestCovered(t *testing.T) {
	one, two, servers := record(3, 1), record(3, 2), group(30, 20, 10, 30)
	require.True(t, one.Covered(servers, 20))
	require.False(t, one.Covered(servers, 21), "neither the master nor another replica counts")
	require.True(t, two.Covered(servers, 10))
	require.False(t, two.Covered(servers, 11))
	servers[1].Info.LinkUp = false
	require.False(t, one.Covered(servers, 20))
}
