package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/cluster"
)

// sharded returns the facts of a healthy Redis Cluster that three gosentinels monitor. It has two
// shards, each with a replica.
func sharded() *Facts {
	f := sound()
	for k := range f.Sentinels {
		s := &f.Sentinels[k]
		m1 := s.Masters[0]
		m1.Name, m1.Replicas, m1.Standings = "drx/m1", m1.Replicas[:1], m1.Standings[:1]
		m2 := m1
		m2.Name, m2.Fields = "drx/m2", with(m1.Fields, "port", "7000")
		m2.Replicas, m2.Standings = []Fields{with(with(m1.Replicas[0], "port", "7000"), "master-port", "7000")}, []Standing{{Replica: "10.0.0.2:7000", Fit: true}}
		s.Masters = []Master{m1, m2}
		s.Clusters = []Cluster{{Name: "drx", Failover: "rescue", Shards: []string{"drx/m1", "drx/m2"}}}
	}
	f.Instances = f.Instances[:2]
	for k := range 2 {
		i := &f.Instances[k]
		i.Master, i.Info["cluster_enabled"], i.Config["min-replicas-to-write"] = "drx/m1", "1", "0"
		other := *i
		other.Master, other.Address = "drx/m2", strings.Replace(i.Address, "6379", "7000", 1)
		f.Instances = append(f.Instances, other)
	}
	return f
}

// What is usual in a cluster is no finding; what is wrong with all shards is told once, with
// commands that a Sentinel takes.
//
// Rule: O-70, O-74, CL-2, CL-86.
func TestClusters(t *testing.T) {
	lose := func(verdict, cause, fix string) func(f *Facts) {
		return func(f *Facts) { f.Sentinels[0].Clusters[0].Fatal = []Loss{{"10.0.0.9", verdict, cause, fix}} }
	}
	for _, tc := range []struct {
		change    func(f *Facts)
		want, fix string
	}{
		{func(*Facts) {}, "", ""},
		{func(f *Facts) { all(f, func(m *Master) { m.Fields["quorum"] = "1" }) }, "warning quorum-setting drx", "redis-cli -h 10.0.1.3 -p 26379 SENTINEL SET drx quorum 2"},
		{func(f *Facts) { f.Sentinels[1].Masters[0].Fields["quorum"] = "3" }, "warning quorum-setting drx/m1, warning disagree-settings drx/m1", "SENTINEL SET drx quorum 2"},
		{func(f *Facts) {
			f.Sentinels = f.Sentinels[:2]
			all(f, func(m *Master) { m.Sentinels = m.Sentinels[:1] })
		}, "warning few-sentinels drx", "`#gosentinel cluster drx 10.0.0.1 6379 2`"},
		{func(f *Facts) {
			s := &f.Sentinels[1]
			s.Masters, s.Clusters = nil, []Cluster{{Name: "drx", State: "unknown"}}
		}, "error cluster-unknown drx at 10.0.1.2:26379", "redis-cli -h 10.0.1.2 -p 26379 SENTINEL SET drx auth-pass "},
		{func(f *Facts) {
			s := &f.Sentinels[0]
			s.Masters, s.Clusters = nil, []Cluster{{Name: "drx", State: "unknown"}}
		}, "error cluster-unknown drx at 10.0.1.1:26379", ""},
		{func(f *Facts) { // one lacks its cluster-shard lines
			f.Sentinels[1].Masters[0].Called, f.Sentinels[1].Masters[1].Called = "drx/0", "drx/8192"
		}, "warning disagree-settings drx", "redis-cli -h 10.0.1.2 -p 26379 SENTINEL SET drx gosentinel-cluster-shard 10.0.0.1:7000 m2"},
		{func(f *Facts) { // … and so does who is asked first
			f.Sentinels[0].Clusters[0].Shards[0] = "drx/0"
			for k := range f.Sentinels {
				f.Sentinels[k].Masters[0].Name = "drx/0"
			}
			for k := range f.Instances {
				f.Instances[k].Master = strings.Replace(f.Instances[k].Master, "m1", "0", 1)
			}
			f.Sentinels[1].Masters[0].Called, f.Sentinels[2].Masters[0].Called = "drx/m1", "drx/m1"
		}, "warning disagree-settings drx/0", "redis-cli -h 10.0.1.1 -p 26379 SENTINEL SET drx gosentinel-cluster-shard 10.0.0.1:6379 m1"},
		{func(f *Facts) { all(f, func(m *Master) { m.Fields["down-after-milliseconds"] = "400" }) }, "", ""},
		{func(f *Facts) {
			f.Sentinels[0].Clusters[0].Failover = "fast"
			all(f, func(m *Master) { m.Fields["down-after-milliseconds"] = "400" })
		}, "warning down-after drx/m1, warning down-after drx/m2", "SENTINEL SET drx down-after-milliseconds 5000"},
		{func(f *Facts) { // a new shard, where Sentinels may not log in
			f.Sentinels[0].Masters[1].Sentinels = nil
		}, "error unmet-sentinels drx/m2 at 10.0.1.1:26379", "the same user, password and ACL"},
		{lose(string(cluster.LossNobody), "1 of 3 Sentinels would be left, 2 needed", "start that at 10.0.1.2:26379"), "warning host-loss drx", "start that at 10.0.1.2:26379\n# if one host runs most of the masters"},
		{lose("data", "all other nodes of drx/m1 are down", "start 10.0.0.1:6379"), "warning host-loss drx", "start 10.0.0.1:6379"},
		{func(f *Facts) {
			for k := range f.Sentinels {
				f.Sentinels[k].Clusters = nil
			}
		}, "warning cluster-node drx/m1, warning cluster-node drx/m2", "`#gosentinel cluster <name> 10.0.0.1 "},
	} {
		f := sharded()
		tc.change(f)
		results := Run(f, Checks)
		require.Equal(t, tc.want, strings.Join(told(results), ", "))
		for _, r := range results {
			for _, found := range r.Findings {
				require.Contains(t, found.Fix, tc.fix)
				require.NotEmpty(t, found.Evidence)
				pasted(t, found.Fix)
			}
		}
	}
}

// A node is not sent MULTI, and without it nothing can be tried there: that is no finding, and not fine.
//
// Rule: O-6, O-72, CL-86.
func TestNodeWithoutMulti(t *testing.T) {
	f := sharded()
	refused := []Right{{"MULTI", "+multi", "MULTI", "NOPERM this user has no permissions to run the 'multi' command"}}
	for k := range f.Instances {
		f.Instances[k].Rights = refused
	}
	for _, r := range Run(f, Checks) {
		require.Empty(t, r.Findings)
		if r.Check == "sentinel-acl" {
			require.Contains(t, r.NotChecked, "ACL SETUSER sentinel +multi")
		}
	}
	f = sound()
	f.Instances[0].Rights = refused
	require.Equal(t, []string{"error sentinel-acl 10.0.0.1:6379"}, told(Run(f, Checks)))
}

// Rule: CL-86.
func TestShardsAreKnownWithoutALogin(t *testing.T) {
	f := sharded()
	for k := range f.Instances {
		delete(f.Instances[k].Info, "cluster_enabled")
	}
	require.NotContains(t, strings.Join(told(Run(f, Checks)), ", "), "no-candidate", "one replica is usual in a cluster")
}

// Rule: O-74, O-142.
func TestMasterWithASlashIsNoShard(t *testing.T) {
	const name = "drx/cache"
	f := sound()
	all(f, func(m *Master) { m.Name, m.Replicas, m.Standings = name, nil, []Standing{} })
	f.Instances = f.Instances[:1]
	f.Instances[0].Master = name
	f.Instances[0].Users = ReadServerUsers([]string{"user billing on #1a ~* +@all -@dangerous"})
	f.Sentinels[0].Standalone = []Fields{{"id": "a", "name": "drx", "listen": ":6380"}}
	f.BackupAges = map[string]time.Duration{"drx": 2 * backupPeriod}
	for k := range f.Sentinels {
		f.Sentinels[k].Clusters = []Cluster{{Name: "drx", Shards: []string{"drx/m1"}}}
	}
	require.NotRegexp(t, "blocking-acl|backup-overdue", strings.Join(told(Run(f, Checks)), ", "))
	require.NotContains(t, fixes(t, f), "add-node")
	require.Equal(t, "apply "+name, newLook(f).withGroupName("apply NAME"))
}
