package syncrep

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
)

// decide fills in the servers' ranks as a Sentinel does.
func decide(r Record, servers []Server, request Request) Choice {
	for k := range servers {
		s := &servers[k]
		if s.Info != nil {
			s.Promotable = s.Info.Priority != 0 && !r.Intact(s)
			s.Candidate = replication.Candidate{Priority: s.Info.Priority, Offset: s.Info.MasterOffset}
		}
	}
	request.Required = -1
	return r.Decide(servers, request)
}

// restarted returns servers that have restarted as replicas with snapshots at the given offsets.
func restarted(offsets ...int64) []Server {
	servers := group(offsets...)
	for _, s := range servers {
		s.Info.RunID, s.Info.Role, s.Info.LinkUp, s.Info.LinkDown = "new"+s.Info.RunID, replication.Replica, false, -1
	}
	return servers
}

// fromLogs gives each server an append-only file in which each key takes 30 bytes.
func fromLogs(servers []Server, keys ...int64) {
	for k, s := range servers {
		s.Info.ReplID, s.Info.Keys, s.Info.Empty = "random"+s.Info.RunID, keys[k], keys[k] == 0
		s.Info.AOFSize = 30 * keys[k]
	}
}

// Rule: SY-10, SY-11, SY-32.
func TestRecover(t *testing.T) {
	type change func(s []Server)
	running := func(s []Server) { s[1] = group(10, 20)[1] }
	logs := func(keys ...int64) change { return func(s []Server) { fromLogs(s[:len(keys)], keys...) } }
	durable := func(s []Server) { s[0].Durable = true }
	missing := func(s []Server) { s[1].Info = nil }
	shortened := func(which ...int) change {
		return func(s []Server) {
			for _, k := range which {
				s[k].Info.Priority = membership.ShortenedPriority
			}
		}
	}
	for name, c := range map[string]struct {
		changes []change
		server  int
		basis   Basis
	}{
		"the newest snapshot":                         {nil, 2, ColdStart},
		"a member is down":                            {[]change{missing}, -1, NoBasis},
		"a snapshot is ahead of a running member":     {[]change{running}, 2, ColdStart},
		"a running member has as much":                {[]change{func(s []Server) { copy(s, restarted(20, 20, 20)) }, running}, 1, ColdStart},
		"a running member was overwritten":            {[]change{running, func(s []Server) { s[1].Info.ReplID = "other" }}, -1, NoBasis},
		"a running member beats files with more keys": {[]change{logs(9, 9, 9), running}, 1, ColdStart},
		"but not a complete file":                     {[]change{logs(9, 9, 9), running, durable}, 0, DurableMaster},
		"the master's file":                           {[]change{logs(9, 9, 9)}, 0, ColdStart},
		"the master's file is truncated":              {[]change{logs(100, 1000, 999)}, 1, ColdStart},
		"the master's file has lost updates":          {[]change{logs(9, 9, 9), shortened(0)}, 2, ColdStart},
		"it has lost deletions":                       {[]change{logs(20, 9, 9), shortened(0)}, 2, ColdStart},
		"it has lost them despite appendfsync always": {[]change{logs(9, 9, 9), shortened(0), durable}, 2, ColdStart},
		"a replica's file is shortened too":           {[]change{logs(9, 9, 9), shortened(0, 2)}, 1, ColdStart},
		"only a replica's file is shortened":          {[]change{logs(9, 20, 9), shortened(1)}, 0, ColdStart},
		"a shortened file is the only data":           {[]change{logs(9, 0, 0), shortened(0)}, 0, ColdStart},
		"the master has deleted every key":            {[]change{logs(0, 9, 9), func(s []Server) { s[0].Info.AOFSize = 900 }}, 0, ColdStart},
		"the master's file is gone":                   {[]change{logs(0, 8, 9)}, 2, ColdStart},
		"all are empty":                               {[]change{logs(0, 0, 0)}, 0, ColdStart},
		"the newest snapshot has gaps":                {[]change{func(s []Server) { s[2].Incomplete = true }}, 1, ColdStart},
		"its server is not durable yet":               {[]change{func(s []Server) { s[2].Info.Priority = membership.PreparingPriority }}, -1, NoBasis},
		"appendfsync always":                          {[]change{logs(9), durable, missing}, 0, DurableMaster},
		"but its file is gone":                        {[]change{logs(0), durable, missing}, -1, NoBasis},
		"but it has synced since":                     {[]change{durable, missing, func(s []Server) { s[0].Info.LinkDown = 0 }}, -1, NoBasis},
		"the replicas are a quorum":                   {[]change{durable, running, func(s []Server) { s[2].Info.RunID = "run2" }}, 2, Complete},
	} {
		servers := restarted(10, 20, 30)
		for _, apply := range c.changes {
			apply(servers)
		}
		choice := decide(record(3, 1), servers, Request{})
		require.Equal(t, c.server, choice.Server, name)
		require.Equal(t, c.basis, choice.Basis, name)
	}
}

// Rule: SY-11.
func TestColdStartWithoutAMember(t *testing.T) {
	for name, c := range map[string]struct {
		k      int
		change func(s []Server)
		basis  Basis
	}{
		"intact files":                   {1, func([]Server) {}, ColdStart},
		"fewer than k other files":       {2, func([]Server) {}, NoBasis},
		"the master has just loaded":     {1, func(s []Server) { s[0].Waited = false }, NoBasis},
		"the replica has just loaded":    {1, func(s []Server) { s[1].Waited = false }, NoBasis},
		"the master is missing instead":  {1, func(s []Server) { s[2].Info, s[0].Info = s[0].Info, nil }, NoBasis},
		"the master's file is truncated": {1, func(s []Server) { fromLogs(s[:2], 100, 1000) }, NoBasis},
		"the master's file is gone":      {1, func(s []Server) { fromLogs(s[:2], 0, 9) }, NoBasis},
		"the replica's file is gone":     {1, func(s []Server) { fromLogs(s[:2], 9, 0) }, NoBasis},
		"the master has only a snapshot": {1, func(s []Server) { s[0].Info.AOFSize = 0 }, NoBasis},
		"the replica has synced since":   {1, func(s []Server) { s[1].Info.LinkDown = 0 }, NoBasis},
		"the replica kept running":       {1, func(s []Server) { s[1].Info = group(10, 20)[1].Info }, NoBasis},
		"the last member is loading":     {1, func(s []Server) { s[2].Info = &replication.Info{Loading: true} }, NoBasis},
	} {
		servers := restarted(0, 0, 0)
		fromLogs(servers, 9, 9, 9)
		for k := range servers {
			servers[k].Waited = true
		}
		servers[2].Info = nil
		c.change(servers)
		require.Equal(t, c.basis, decide(record(3, c.k), servers, Request{}).Basis, name)
	}
}

// The master and one member have lost their files. A former member still has an old snapshot.
//
// Rule: SY-11, SY-12.
func TestMembersLogBeatsFormerMembersSnapshot(t *testing.T) {
	r, servers := record(3, 1), restarted(0, 0, 0, 5)
	fromLogs(servers[:3], 0, 9, 0)
	servers[3].Info.Keys = 60
	choice := decide(r, servers, Request{})
	require.Equal(t, 1, choice.Server)
	require.True(t, choice.Estimate)

	servers[1].Info.Priority = 0
	require.Equal(t, 1, decide(r, servers, Request{}).Awaited)
	require.Equal(t, 3, decide(r, servers, Request{Force: true}).Server)
}

// Rule: SY-12.
func TestForce(t *testing.T) {
	r, servers := record(5, 1), group(-1, 20, 10, 99)
	servers[3].Info.ReplID, servers[3].Info.Keys = "other", 5
	forced := func() int { return decide(r, servers, Request{Force: true}).Server }
	require.Equal(t, -1, decide(r, servers, Request{}).Server)
	require.Equal(t, 1, forced())
	servers[1].Info.Loading = true
	require.Equal(t, 2, forced())
	servers[2].Info.ReplID, servers[2].Info.Keys = "other", 4
	require.Equal(t, 3, forced(), "without positions, the number of keys decides")
}

// Rule: SY-5, SY-15.
func TestPreviewNamesTheMemberThatIsPromoted(t *testing.T) {
	r, servers := record(3, 1), group(30, 20, 30)
	servers[1].Info.Priority = 1
	choice := decide(r, servers, Request{Planned: true})
	require.Equal(t, 1, choice.Server)
	require.Equal(t, CatchingUp, choice.Basis)

	for k, major := range []int{7, 8, 7} {
		servers[k].Version = replication.Version{Major: major}
	}
	choice = decide(r, servers, Request{Planned: true})
	require.Equal(t, 2, choice.Server)
	require.Contains(t, choice.Advantages[1].String(), "version")
}

// Rule: SY-19.
func TestRejectingMember(t *testing.T) {
	r, servers := record(3, 1), group(-1, 20, 20)
	servers[1].Rejecting, servers[1].Info.Priority = true, 1
	require.Equal(t, 2, decide(r, servers, Request{}).Server)

	servers[1].Info.MasterOffset++
	require.Equal(t, -1, decide(r, servers, Request{}).Server, "only it has acknowledged the last write")

	servers = group(20, 20, 20)
	servers[1].Rejecting = true
	require.Equal(t, []Member{member(0), member(2)}, r.Propose(1, servers, nil).Members)
}

// Rule: SY-20.
func TestNoReplicaEndsUpAheadOfTheNewMaster(t *testing.T) {
	servers := group(30, 20, 25, 20)
	servers[1].Info.Priority = 1
	r := record(4, 2)
	planned := decide(r, servers, Request{Planned: true})
	require.Equal(t, 1, planned.Server, "it can still catch up")
	require.True(t, planned.Trails)
	require.Equal(t, []int{2, 3}, planned.Streaming)

	servers[3].Info.LinkUp = false
	automatic := decide(r, servers, Request{})
	require.Equal(t, 2, automatic.Server)
	require.False(t, automatic.Trails)
	require.Equal(t, []int{1}, automatic.Streaming)
}

// Rule: SY-16.
func TestAMemberIsNotPromotedDuringItsFirstRewrite(t *testing.T) {
	servers := group(30, 30)
	servers[0].Info, servers[1].StaleFile = nil, true
	choice := decide(record(2, 1), servers, Request{})
	require.Equal(t, []int{-1, 1}, []int{choice.Server, choice.Awaited})
	require.Equal(t, 1, decide(record(2, 1), servers, Request{Force: true}).Server)
}

// Rule: SY-11.
func TestOnlyEmptyMembersAwaitAFormerMember(t *testing.T) {
	for _, keys := range []int64{0, 9} {
		servers := restarted(0, 0, 0)
		fromLogs(servers, keys, keys, keys)
		servers[2].Info = nil
		choice := decide(record(2, 1), servers, Request{})
		require.Equal(t, keys == 0, choice.AwaitsFormerMember)
		require.Equal(t, keys > 0, choice.Basis == ColdStart)
	}
}
