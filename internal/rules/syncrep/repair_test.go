package syncrep

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// stoppedGroup has two replicas that have each rejected one command.
func stoppedGroup() []Server {
	servers := group(20, 20, 20)
	for k := 1; k < len(servers); k++ {
		servers[k].Rejecting, servers[k].StoppedGroup, servers[k].Incomplete, servers[k].Info.RejectedCommands = true, true, true, 1
	}
	return servers
}

// Rule: SY-29.
func TestNextRepair(t *testing.T) {
	for name, c := range map[string]struct {
		change func(r *Record, s []Server)
		want   int
	}{
		"all reject":                     {func(*Record, []Server) {}, 1},
		"the first rejects more":         {func(_ *Record, s []Server) { s[1].Info.RejectedCommands++ }, 2},
		"the first has a harmless error": {func(_ *Record, s []Server) { s[1].Info.RejectedCommands, s[1].ModuleFailures = 2, 1 }, 1},
		"none rejects":                   {func(_ *Record, s []Server) { s[1].Rejecting, s[2].Rejecting = false, false }, -1},
		"enough are clean":               {func(_ *Record, s []Server) { s[1].Rejecting = false }, -1},
		"too few clean for k = 2":        {func(r *Record, s []Server) { r.Replicas, s[1].Rejecting = 2, false }, 2},
		"the clean one is down":          {func(_ *Record, s []Server) { s[1].Rejecting, s[1].Incomplete, s[1].Info = false, false, nil }, 2},
		"the other has left and is down": {func(r *Record, s []Server) { r.Members, s[2].Rejecting, s[2].Info = r.Members[:2], false, nil }, 1},
		"it had left before the member failed": {func(r *Record, s []Server) {
			r.Members, s[1].Rejecting, s[1].Excluded, s[2].StoppedGroup = r.Members[:2], false, true, false
		}, -1},
		"the clean one is barred": {func(_ *Record, s []Server) { s[1].Rejecting, s[1].Excluded = false, true }, 2},

		"the master is down":         {func(_ *Record, s []Server) { s[0].Info = nil }, -1},
		"the master has restarted":   {func(_ *Record, s []Server) { s[0].Info.RunID = "new" }, -1},
		"the master was demoted":     {func(_ *Record, s []Server) { s[0].Info.Role = replication.Replica }, -1},
		"the master was emptied":     {func(_ *Record, s []Server) { s[0].Discarded = true }, -1},
		"the master has another ID":  {func(r *Record, _ []Server) { r.ReplID = "former" }, 1},
		"the first has no link":      {func(_ *Record, s []Server) { s[1].Info.LinkUp = false }, -1},
		"the first flushes early":    {func(_ *Record, s []Server) { s[1].FlushesEarly = true }, 2},
		"the first has priority 0":   {func(_ *Record, s []Server) { s[1].Info.Priority, s[1].Info.Syncing = 0, true }, 2},
		"the first is barred":        {func(_ *Record, s []Server) { s[1].Excluded, s[1].Info.Syncing = true, true }, 2},
		"the first has exited":       {func(_ *Record, s []Server) { s[1].Info, s[0].Info.Replicas = nil, s[0].Info.Replicas[1:] }, -1},
		"only the master sees it":    {func(_ *Record, s []Server) { s[1].Info = nil }, -1},
		"a repair has just begun":    {func(_ *Record, s []Server) { s[2].Info.ReplID = "own" }, -1},
		"a snapshot is on its way":   {func(_ *Record, s []Server) { s[2].Info.Syncing = true }, -1},
		"a snapshot is being loaded": {func(_ *Record, s []Server) { s[2].Info.Loading = true }, -1},
		"a file is being rewritten":  {func(_ *Record, s []Server) { s[2].StaleFile = true }, -1},

		"a spare that stopped the group": {func(r *Record, s []Server) { r.Members, s[1].Rejecting, s[2].StoppedGroup = r.Members[:2], false, true }, 2},
		"it has not left yet":            {func(_ *Record, s []Server) { s[1].Rejecting, s[2].StoppedGroup = false, true }, -1},
		"a spare that rejected alone": {func(r *Record, s []Server) {
			r.Members, s[1].Rejecting, s[2].StoppedGroup = r.Members[:2], false, false
		}, -1},
	} {
		r, servers := record(3, 1), stoppedGroup()
		c.change(&r, servers)
		require.Equal(t, c.want, r.NextRepair(servers), name)
	}
}

// Rule: SY-29.
func TestIsStoppedByRejections(t *testing.T) {
	r, servers := record(3, 1), stoppedGroup()
	require.True(t, r.IsStoppedByRejections(servers))
	servers[1].Rejecting = false
	require.False(t, r.IsStoppedByRejections(servers), "a clean member remains")
	r, servers[1].Info = record(2, 1), nil
	require.False(t, r.IsStoppedByRejections(servers), "the rejecting replica had left before the member failed")
	servers[0].Info = nil
	require.False(t, r.IsStoppedByRejections(servers))
}

// Rule: SY-29.
func TestLeadsRepair(t *testing.T) {
	notice := func(runID, repair string, voted uint64) Notice {
		return Notice{RunID: runID, Record: record(3, 1), Voted: voted, Repair: repair}
	}
	for name, c := range map[string]struct {
		peers []Notice
		want  bool
	}{
		"no peer responds":            {nil, false},
		"a higher peer agrees":        {[]Notice{notice("c", "run1", 5)}, true},
		"a lower peer agrees":         {[]Notice{notice("c", "run1", 5), notice("a", "run1", 5)}, false},
		"a lower peer sees no need":   {[]Notice{notice("a", "", 5), notice("c", "run1", 5)}, true},
		"the peers select another":    {[]Notice{notice("c", "run2", 5), notice("d", "run2", 5)}, false},
		"the peer has voted for more": {[]Notice{notice("c", "run1", 6)}, false},
	} {
		own := notice("b", "run1", 5)
		require.Equal(t, c.want, own.LeadsRepair(c.peers, 2), name)
	}
	idle := notice("b", "", 5)
	require.False(t, idle.LeadsRepair(nil, 1))
}

// Rule: SY-29.
func TestRepairBackoff(t *testing.T) {
	var b RepairBackoff
	now := time.Second
	for _, seconds := range []time.Duration{10, 20, 40, 80, 160, 300, 300} {
		require.True(t, b.Permits(now))
		require.Equal(t, seconds*time.Second, b.Start(now))
		now += seconds * time.Second
		require.False(t, b.Permits(now-1))
	}
	require.Equal(t, 10*time.Second, b.Start(now+5*time.Minute), "the latest repair was ten minutes ago")
}
