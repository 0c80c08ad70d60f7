package syncrep

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
)

const grace = 5 * time.Second

// Rule: SY-16.
func TestAbsentMembersLeave(t *testing.T) {
	unlist := func(s []Server) { s[0].Info.Replicas = s[0].Info.Replicas[:1] }
	for name, c := range map[string]struct {
		change func(s []Server)
		after  time.Duration
		leaves bool
	}{
		"in sync":                     {func([]Server) {}, grace, false},
		"disconnected briefly":        {unlist, grace - 1, false},
		"disconnected":                {unlist, grace, true},
		"restarted":                   {func(s []Server) { s[2].Info.RunID = "new" }, 0, true},
		"in a full sync":              {func(s []Server) { s[0].Info.Replicas[1].Online = false }, 0, true},
		"listed twice":                {func(s []Server) { s[0].Info.Replicas = append(s[0].Info.Replicas, s[0].Info.Replicas[1]) }, 0, true},
		"listed, but it has no link":  {func(s []Server) { s[2].Info.LinkUp = false }, grace, true},
		"stalled":                     {func(s []Server) { s[2].Stalled = true }, 0, true},
		"refuses only this Sentinel":  {func(s []Server) { s[2].Info, s[2].Stopped = nil, true }, grace, false},
		"unreachable for this one":    {func(s []Server) { s[2].Info = nil }, grace, false},
		"the master does not respond": {func(s []Server) { s[0].Info, s[2].Stalled = nil, true }, grace, false},
		"stopped": {func(s []Server) {
			unlist(s)
			s[2].Info, s[2].Stopped = nil, true
		}, 0, true},
	} {
		var a Attendance
		r, servers := record(3, 1), group(10, 10, 10)
		c.change(servers)
		a.Observe(&r, servers, time.Hour, grace)
		a.Observe(&r, servers, time.Hour+c.after, grace)
		a.shrink(&r)
		require.Equal(t, c.leaves, r.MemberAt(addr(2)) < 0, name)
		require.Equal(t, 1, r.MemberAt(addr(1)), name)
	}
}

// Rule: SY-16.
func TestShrinkKeepsEnoughReplicasAndThoseThatRejoin(t *testing.T) {
	var a Attendance
	r, servers := record(4, 1), group(10, 10, 10, 10)
	for k := 1; k < len(servers); k++ {
		servers[k].Info.RunID += "-restarted"
	}
	a.Observe(&r, servers, time.Hour, grace)

	rejoined := r.Propose(1, servers, nil)
	a.shrink(&rejoined)
	require.Len(t, rejoined.Members, 4)

	a.shrink(&r)
	require.Len(t, r.Members, 2)
}

// Rule: SY-16.
func TestFlappingReplicaWaitsLongerEachTime(t *testing.T) {
	var a Attendance
	with, without, now := record(3, 1), record(2, 1), time.Hour
	flap := func(memberFor time.Duration) (held time.Duration) {
		now += memberFor
		a.Adopt(&with, &without, now)
		for a.holdsDown(addr(2), now+held) {
			held += time.Second
		}
		require.False(t, a.holdsDown(addr(1), now))
		now += held
		a.Adopt(&without, &with, now)
		return held
	}
	for _, seconds := range []time.Duration{0, 2, 4, 8, 16, 30, 30} {
		require.Equal(t, seconds*time.Second, flap(time.Second))
	}
	a.Adopt(&with, &without, now)
	require.Len(t, a.Propose(&without, 1, group(10, 10, 10), nil, now).Members, 2)
	require.Len(t, a.Propose(&without, 1, group(10, -1, 10), nil, now).Members, 3, "no other replica can confirm writes")
	a.Adopt(&without, &with, now)
	require.Zero(t, flap(stableAfter))
}

// Rule: SY-11.
func TestColdStartConsidersFormerMembers(t *testing.T) {
	for name, c := range map[string]struct {
		change func(s []Server)
		want   int
	}{
		"it has the newest snapshot": {func([]Server) {}, 2},
		"it may not be promoted":     {func(s []Server) { s[2].Info.Priority = 0 }, 1},
		"its copy cannot be placed":  {func(s []Server) { s[2].Info.ReplID = "old" }, 1},
		"it is missing":              {func(s []Server) { s[2].Info = nil }, 1},
		"only it has keys": {func(s []Server) {
			empty(s[:2])
			s[2].Info.ReplID = "old"
		}, 2},
		"only it may have keys": {func(s []Server) {
			empty(s[:2])
			s[2].Info = nil
		}, -1},
	} {
		r, servers := record(2, 1), group(10, 20, 30)
		for _, s := range servers {
			s.Info.RunID += "-restarted"
		}
		c.change(servers)
		promoted := decide(r, servers, Request{}).Server
		require.Equal(t, c.want, promoted, name)
	}
}

// Rule: SY-11.
func TestColdStartFromSnapshotsOlderThanTheRecord(t *testing.T) {
	r, servers := record(3, 1), group(10, 30, 20)
	for k, s := range servers {
		s.Info.RunID += "-restarted"
		s.Info.Role, s.Info.ReplID = replication.Replica, "old"
		servers[k].Copy = bestcopy.Copy{Era: 1, Offset: s.Info.MasterOffset}
	}
	promoted := decide(r, servers, Request{}).Server
	require.Equal(t, 1, promoted)

	servers[2].Info.ReplID = history
	promoted = decide(r, servers, Request{}).Server
	require.Equal(t, 2, promoted, "any part of the record's history is newer")
}

func empty(servers []Server) {
	for _, s := range servers {
		s.Info.Empty, s.Info.ReplID = true, s.Info.RunID
	}
}
