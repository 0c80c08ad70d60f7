package doctor

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// soundSync is a group in synchronous mode that meets every assumption.
func soundSync() *Facts {
	f := sound()
	all(f, func(m *Master) { m.Sync = &Sync{State: "active", Replicas: 1} })
	for k := range f.Instances {
		i := &f.Instances[k]
		i.Config["appendonly"], i.Config["appendfsync"], i.Config["min-replicas-to-write"] = "yes", "always", "0"
		i.Barrier = Barrier{Rules: []string{"+wait", "&channel"}, User: "sentinel"}
	}
	return f
}

// Rule: O-124.
func TestSyncChecks(t *testing.T) {
	for _, tc := range []struct {
		change     func(f *Facts)
		want, runs string // the findings, and a part of what their fixes run; "" = they run nothing
	}{
		{func(*Facts) {}, "", ""},
		{func(f *Facts) { all(f, func(m *Master) { m.Sync.Missing = []string{"10.0.0.3:6379 is loading"} }) }, "warning sync-state mm", ""},
		{func(f *Facts) { all(f, func(m *Master) { m.Sync.State = "activating" }) }, "error sync-state mm", ""},
		{func(f *Facts) {
			f.Instances = f.Instances[1:]
			all(f, func(m *Master) {
				m.Fields["flags"], m.Sync.State, m.Sync.Missing = "s_down,master", "blocked", []string{"10.0.0.1:6379 is not responding"}
			})
		}, "error sync-state mm", ""},
		{func(f *Facts) { all(f, func(m *Master) { m.Sync.Replicas = 2 }) }, "warning sync-replicas mm", ""},
		{func(f *Facts) { all(f, func(m *Master) { m.Sync.Replicas = 3 }) }, "error sync-replicas mm", ""},
		{func(f *Facts) { f.Sentinels[2].Ours = false }, "error sync-peers 10.0.1.3:26379", ""},
		{func(f *Facts) {
			s := f.Sentinels[0].Masters[0].Sync
			s.Peer, s.PeerDenied = "10.0.1.2:26379", true
		}, "error sync-peers 10.0.1.2:26379", "+sentinel|sync"},
		{func(f *Facts) {
			i := &f.Instances[0]
			i.Config["appendonly"], i.Config["save"], i.Info["second_repl_offset"], i.Commands = "no", "", "-1", Fields{"cmdstat_info": "calls=1"}
		}, "warning sync-restart 10.0.0.1:6379", ""},
		{func(f *Facts) { f.Instances[1].Config["repl-diskless-load"] = "flush-before-load" }, "error sync-diskless-load 10.0.0.2:6379", "disabled"},
		{func(f *Facts) { f.Instances[1].Config["repl-diskless-load"] = "flushdb" }, "error sync-diskless-load 10.0.0.2:6379", "disabled"},
		{func(f *Facts) { f.Instances[1].Info["maxmemory_policy"] = "allkeys-lru" }, "", ""},
		{func(f *Facts) {
			f.Instances[1].Info["maxmemory"], f.Instances[1].Info["maxmemory_policy"] = "1000", "allkeys-lru"
		}, "warning sync-eviction 10.0.0.2:6379", ""},
		{func(f *Facts) { f.Instances[0].Barrier.Refused = []string{"proxy"} }, "error sync-acl 10.0.0.1:6379", "&channel"},
		{func(f *Facts) { f.Instances[1].Barrier.Denied = []string{"WAIT 0 1"} }, "warning sync-acl 10.0.0.2:6379", "+wait"},
		{func(f *Facts) { own(f, "mm", syncOption, Fields{"settable": "yes"}, "0", "0", "17") }, "warning disagree-settings mm", "17"},
	} {
		f := soundSync()
		tc.change(f)
		require.Equal(t, tc.want, strings.Join(told(Run(f, Checks)), ", "))
		ran := fixes(t, f)
		require.Contains(t, ran, tc.runs, tc.want)
		require.Equal(t, tc.runs == "", ran == "", "%s runs %s", tc.want, ran)
		requireLastingFixes(t, f)
	}
}

// A promoted master may or may not start as a replica the next time.
//
// Rule: O-124.
func TestSyncRestartIsNotPassedUnverified(t *testing.T) {
	f := soundSync()
	i := &f.Instances[0]
	i.Config["appendfsync"], i.Info["second_repl_offset"], i.Commands = "everysec", "-1", Fields{"cmdstat_info": "calls=1", "cmdstat_slaveof": "calls=1"}
	for _, r := range Run(f, Checks) {
		require.Empty(t, r.Findings)
		require.Equal(t, r.Check == "sync-restart", strings.Contains(r.NotChecked, "--replicaof"), r.Check)
	}
}
