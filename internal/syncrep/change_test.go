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
		"it rewrites its file": {func(s []Server) { s[3].Info.RewritingAOF = true }, nil, three},
		"a member rewrites":    {func(s []Server) { s[2].Info.RewritingAOF = true }, nil, four},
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

// restarted returns three members that have restarted as replicas with snapshots at the given offsets.
func restarted(offsets ...int64) []Server {
	servers := group(offsets...)
	for _, s := range servers {
		s.Info.RunID, s.Info.Role, s.Info.LinkUp, s.Info.LinkDown = "new"+s.Info.RunID, replication.Replica, false, -1
	}
	return servers
}

// Rule: SY-10, SY-11.
func TestRecover(t *testing.T) {
	fromLog := func(s Server) { s.Info.ReplID, s.Info.AOFSize = "random"+s.Info.RunID, 1 }
	empty := func(s Server) { s.Info.ReplID, s.Info.Empty = "random"+s.Info.RunID, true }
	running := func(s Server, keys int64) { s.Info.RunID, s.Info.Keys = "run1", keys }
	tie := func(s []Server) {
		copy(s, restarted(20, 20, 20))
		running(s[1], 5)
	}
	for name, c := range map[string]struct {
		change   func(s []Server)
		server   int
		recovery Recovery
	}{
		"the newest snapshot":                     {func([]Server) {}, 2, ColdStart},
		"a member is down":                        {func(s []Server) { s[1].Info = nil }, -1, NoRecovery},
		"a snapshot is ahead of a running member": {func(s []Server) { running(s[1], 5) }, 2, ColdStart},
		"a running member has as much":            {tie, 1, ColdStart},
		"only a running member has data":          {func(s []Server) { empty(s[0]); running(s[1], 5); empty(s[2]) }, 1, ColdStart},
		"a running member was overwritten":        {func(s []Server) { running(s[1], 5); s[1].Info.ReplID = "other" }, -1, NoRecovery},
		"the master's log has as many keys":       {func(s []Server) { fromLog(s[0]); running(s[1], 0); fromLog(s[2]) }, 0, ColdStart},
		"the master's log has fewer keys":         {func(s []Server) { fromLog(s[0]); running(s[1], 5); fromLog(s[2]) }, 1, ColdStart},
		"the master's log":                        {func(s []Server) { fromLog(s[0]); fromLog(s[1]) }, 0, ColdStart},
		"the only member with keys":               {func(s []Server) { empty(s[0]); fromLog(s[1]); empty(s[2]) }, 1, ColdStart},
		"two logs cannot be compared":             {func(s []Server) { empty(s[0]); fromLog(s[1]); fromLog(s[2]) }, -1, NoRecovery},
		"all are empty":                           {func(s []Server) { empty(s[0]); empty(s[1]); empty(s[2]) }, 0, ColdStart},
		"appendfsync always":                      {func(s []Server) { s[0].Durable, s[1].Info = true, nil }, 0, DurableMaster},
		"but its file is gone":                    {func(s []Server) { s[0].Durable, s[1].Info = true, nil; empty(s[0]) }, -1, NoRecovery},
		"but it has synced since":                 {func(s []Server) { s[0].Durable, s[0].Info.LinkUp, s[1].Info = true, true, nil }, -1, NoRecovery},
		"the replicas are a quorum":               {func(s []Server) { s[0].Durable, s[1].Info.RunID, s[2].Info.RunID = true, "run1", "run2" }, -1, NoRecovery},
	} {
		r, servers := record(3, 1), restarted(10, 20, 30)
		c.change(servers)
		a := r.Assess(servers)
		server, recovery := r.Recover(&a, servers)
		require.Equal(t, c.server, server, name)
		require.Equal(t, c.recovery, recovery, name)
	}
}

// The master and one member have lost their files. A former member still has an old snapshot.
//
// Rule: SY-11, SY-12.
func TestMembersLogBeatsFormerMembersSnapshot(t *testing.T) {
	r, servers := record(3, 1), restarted(0, 0, 0, 5)
	for _, s := range servers[:3] {
		s.Info.ReplID, s.Info.Empty = "random"+s.Info.RunID, true
	}
	logged, former := servers[1].Info, servers[3].Info
	logged.Empty, logged.Keys, logged.AOFSize = false, 9, 1
	former.Keys = 6
	all := func(int) bool { return true }
	earlier := func(int, int) bool { return false }

	a := r.Assess(servers)
	server, recovery := r.Recover(&a, servers)
	require.Equal(t, 1, server)
	require.Equal(t, ColdStart, recovery)
	require.Equal(t, 1, r.LeastLoss(servers, all, earlier))
	require.Equal(t, 3, r.LeastLoss(servers, func(k int) bool { return k != 1 }, earlier), "the member may not be promoted")

	former.LinkDown = 0
	require.Equal(t, 3, r.LeastLoss(servers, all, earlier), "a replica that kept running is ranked by its offset")

	former.LinkDown, former.Keys = -1, 9
	_, recovery = r.Recover(&a, servers)
	require.Equal(t, NoRecovery, recovery, "the member's file may be truncated")
}

// Rule: SY-12.
func TestLeastLoss(t *testing.T) {
	r, servers := record(3, 1), group(-1, 20, 10, 99)
	servers[3].Info.ReplID, servers[3].Info.Keys = "other", 5
	all := func(int) bool { return true }
	later := func(server, other int) bool { return server > other }
	require.Equal(t, 1, r.LeastLoss(servers, all, later))
	require.Equal(t, 2, r.LeastLoss(servers, func(k int) bool { return k != 1 }, later))
	servers[1].Info.Loading, servers[2].Info.ReplID, servers[2].Info.Keys = true, "other", 6
	require.Equal(t, 2, r.LeastLoss(servers, all, later), "outside the history, the number of keys decides")
	require.Equal(t, -1, r.LeastLoss(servers[:2], all, later))

	servers = group(-1, 20, 20, 10)
	require.Equal(t, 2, r.LeastLoss(servers, all, later))
	require.Equal(t, 1, r.LeastLoss(servers, all, func(int, int) bool { return false }), "the caller's ranking breaks a tie")
}
