package conf

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// clusterFile has every line about a cluster, and one master.
var clusterFile = lines(
	"# the cache",
	"#gosentinel cluster cache 10.0.0.1 6379 2",
	"#gosentinel cluster-seed cache 10.0.0.2 6379",
	"#gosentinel cluster-set cache down-after-milliseconds 1000",
	`#gosentinel cluster-set cache auth-pass "a b"`,
	"#gosentinel cluster-set cache rename-command CLUSTER C1",
	"# how far it may go",
	"#gosentinel cluster-failover cache crash",
	"#gosentinel cluster-shard cache 10.0.0.1:6379 m1",
	"#gosentinel max-lag cache 5",
	"sentinel monitor m 10.0.0.9 6379 2",
	"#gosentinel shard monitor cache/m1 10.0.0.1 6379 2",
	"#gosentinel shard config-epoch cache/m1 7",
	"#gosentinel shard leader-epoch cache/m1 8",
	"#gosentinel shard known-replica cache/m1 10.0.0.2 6379",
	"#gosentinel shard known-sentinel cache/m1 10.0.0.3 26379 "+peerID,
	"#gosentinel shard monitor cache/5461 10.0.0.3 6379 2",
	"#gosentinel shard config-epoch cache/5461 0",
	"#gosentinel shard leader-epoch cache/5461 0",
)

// clusterOfFile is the state that clusterFile gives.
func clusterOfFile() *Cluster {
	o := DefaultOptions(2)
	pass := NewSecret("a b")
	o.DownAfter, o.AuthPass, o.Renames = time.Second, &pass, []Rename{{"CLUSTER", "C1"}}
	o.ClusterFailover, o.ClusterShards, o.MaxLag = "crash", []Pair{{"10.0.0.1:6379", "m1"}}, 5
	return &Cluster{Name: "cache", Seeds: []Endpoint{{"10.0.0.1", 6379}, {"10.0.0.2", 6379}}, Options: o, Shards: []*Master{{
		Name: "cache/m1", Addr: Endpoint{"10.0.0.1", 6379}, ConfigEpoch: 7, LeaderEpoch: 8, HasLeaderEpoch: true,
		Replicas: []Endpoint{{"10.0.0.2", 6379}}, Sentinels: []Peer{{Endpoint{"10.0.0.3", 26379}, peerID}},
	}, {
		Name: "cache/5461", Addr: Endpoint{"10.0.0.3", 6379}, HasLeaderEpoch: true,
	}}}
}

// Rule: CL-1, CL-2, CL-10.
func TestClusterLines(t *testing.T) {
	cfg, err := load(clusterFile)
	require.NoError(t, err)
	require.Empty(t, cfg.Log)
	require.Equal(t, []*Cluster{clusterOfFile()}, cfg.State.Clusters)
	require.Len(t, cfg.State.Masters, 1)
	require.EqualValues(t, 7, cfg.State.CurrentEpoch, "a config epoch raises it, as that of a master does")

	shuffled := strings.Split(strings.TrimSpace(clusterFile), "\n")
	slices.Reverse(shuffled)
	again, err := load(lines(shuffled...))
	require.NoError(t, err, "in any order")
	require.Len(t, again.State.Clusters[0].Shards, 2)
	require.Equal(t, cfg.State.Clusters[0].Options, again.State.Clusters[0].Options)

	cfg, err = loadFiles(map[string]string{mainFile: "port 26379"}, "", mainFile, "--gosentinel-cluster", "cache", "10.0.0.1", "6379", "2")
	require.NoError(t, err)
	require.Equal(t, []*Cluster{{Name: "cache", Seeds: []Endpoint{{"10.0.0.1", 6379}}, Options: DefaultOptions(2)}}, cfg.State.Clusters)
}

// Lines stay where they are, and new ones come behind those of the masters.
//
// Rule: CL-10, C-92 to C-95.
func TestClusterRewritten(t *testing.T) {
	cfg, err := load(clusterFile)
	require.NoError(t, err)
	written := string(Rewrite([]byte(clusterFile), cfg.Values, nil, cfg.State))
	require.True(t, strings.HasPrefix(written, clusterFile), written)
	require.Equal(t, strings.Count(clusterFile, ownPrefix), strings.Count(written, ownPrefix))

	c := cfg.State.Clusters[0]
	c.Seeds = c.Seeds[:1]
	c.Shards = slices.Clone(c.Shards[:1])
	c.Shards[0].Addr, c.Shards[0].Replicas = Endpoint{"10.0.0.2", 6379}, []Endpoint{{"10.0.0.1", 6379}, {"10.0.0.4", 6379}}
	c.AuthPass, c.ClusterFailover, c.ClusterRoles = nil, "rescue", "restore"
	cfg.State.Clusters = append(cfg.State.Clusters, &Cluster{Name: "new", Seeds: []Endpoint{{"10.1.0.1", 1}, {"10.1.0.2", 2}}, Options: DefaultOptions(3)})
	changed := string(Rewrite([]byte(written), cfg.Values, nil, cfg.State))
	require.Equal(t, []string{
		"#gosentinel cluster cache 10.0.0.1 6379 2",
		"#gosentinel cluster-seed new 10.1.0.2 2", // in the place of the one that is gone
		"#gosentinel cluster-set cache down-after-milliseconds 1000",
		"#gosentinel cluster-set cache rename-command CLUSTER C1",
		"#gosentinel cluster-shard cache 10.0.0.1:6379 m1",
		"#gosentinel max-lag cache 5",
		"#gosentinel shard monitor cache/m1 10.0.0.2 6379 2",
		"#gosentinel shard config-epoch cache/m1 7",
		"#gosentinel shard leader-epoch cache/m1 8",
		"#gosentinel shard known-replica cache/m1 10.0.0.1 6379",
		"#gosentinel shard known-sentinel cache/m1 10.0.0.3 26379 " + peerID,
		"#gosentinel cluster-roles cache restore",
		"#gosentinel shard known-replica cache/m1 10.0.0.4 6379",
		"#gosentinel cluster new 10.1.0.1 1 3",
	}, ownLines(changed))
	again, err := load(changed)
	require.NoError(t, err)
	require.Equal(t, cfg.State.Clusters, again.State.Clusters)

	cfg.State.Clusters = nil
	require.Empty(t, ownLines(string(Rewrite([]byte(changed), cfg.Values, nil, cfg.State))), "all goes with the cluster")
}

// Rule: CL-1, CL-2, CL-10; O-75 for the columns.
func TestClusterErrors(t *testing.T) {
	long := strings.Repeat("a", MaxClusterName+1)
	for _, tc := range []struct {
		before, line, message string
		column, end           int
	}{
		{"", "#gosentinel cluster c", msgArgCount, 21, 22},
		{"", "#gosentinel cluster c 10.0.0.1 6379 2 3", msgArgCount, 21, 40},
		{"", "#gosentinel cluster a/b 10.0.0.1 6379 2", msgClusterName, 21, 24},
		{"", "#gosentinel cluster a,b 10.0.0.1 6379 2", msgClusterName, 21, 24},
		{"", `#gosentinel cluster "a b" 10.0.0.1 6379 2`, msgClusterName, 21, 26},
		{"", `#gosentinel cluster "" 10.0.0.1 6379 2`, msgClusterName, 21, 23},
		{"", "#gosentinel cluster " + long + " 10.0.0.1 6379 2", msgClusterName, 21, 21 + len(long)},
		{"", "#gosentinel cluster c 10.0.0.1 6379 0", msgQuorum, 37, 38},
		{"", "#gosentinel cluster c 10.0.0.1 65536 2", msgPort, 32, 37},
		{"", "#gosentinel cluster c 10.0.0.1 0 2", msgPort, 32, 33},
		{"", "#gosentinel cluster c somewhere 6379 2", msgHost, 23, 32},
		{"", `#gosentinel cluster c "10.0.0.1 6379 2`, msgUnbalanced, 23, 39},
		{"", `#gosentinel cluster "c\x00" 10.0.0.1 6379 2`, msgCharacter, 21, 44},
		{"", "#gosentinel cluster c 10.0.0.1\x00 6379 2", msgCharacter, 1, 39},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster c 10.0.0.2 6379 2", msgClusterTwice, 21, 22},
		{"sentinel monitor c 10.0.0.1 6379 2", "#gosentinel cluster c 10.0.0.2 6379 2", msgClusterTwice, 21, 22},
		{"sentinel monitor c/m1 10.0.0.1 6379 2", "#gosentinel cluster c 10.0.0.2 6379 2", msgClusterTwice, 21, 22},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "sentinel monitor c 10.0.0.2 6379 2", msgMasterTwice, 18, 19},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "sentinel monitor c/m1 10.0.0.2 6379 2", msgMasterTwice, 18, 22},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "sentinel auth-pass c x", msgNoMaster, 20, 21},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster-seed c 10.0.0.1 x", msgPort, 37, 38},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster-seed c 10.0.0.1 0", msgPort, 37, 38},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster-seed c 10.0.0.1", msgArgCount, 26, 36},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster-set c auth-pas x", msgUnrecognized, 27, 35},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster-set c quorum 2", msgUnrecognized, 27, 33},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster-set c gosentinel-max-lag 2", msgUnrecognized, 27, 45},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster-set c parallel-syncs 2", msgNotOfCluster, 27, 41},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster-set c down-after-milliseconds 0", msgTime, 51, 52},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster-set c auth-pass", msgArgCount, 27, 36},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster-set c notification-script /nope", "Notification script seems non existing or non executable.", 47, 52},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster-failover c maybe", msgEnum + "watch, rescue, crash, fast", 32, 37},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster-shard c 10.0.0.1:1 a/b", msgPair, 29, 43},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel cluster-shard c 10.0.0.1:1 5461", msgPair, 29, 44}, // that of a shard without label
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel shard", msgUnrecognized, 13, 18},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel shard auth-pass c/a x", msgUnrecognized, 19, 28},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel shard monitor c/a 10.0.0.1 6379", msgArgCount, 27, 44},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel shard monitor c 10.0.0.1 6379 2", msgShardName, 27, 28},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel shard monitor c/a/b 10.0.0.1 6379 2", msgShardName, 27, 32},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel shard monitor c/a 10.0.0.1 70000 2", msgPort, 40, 45},
		{"#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel shard config-epoch c/a 1", msgNoShard, 32, 35},
		{lines("#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel shard monitor c/a 10.0.0.1 6379 2"), "#gosentinel shard monitor c/a 10.0.0.2 6379 2", msgShardTwice, 27, 30},
		{lines("#gosentinel cluster c 10.0.0.1 6379 2", "#gosentinel shard monitor c/a 10.0.0.1 6379 2"), "#gosentinel shard known-replica c/a 10.0.0.2 x", msgPort, 46, 47},
	} {
		text := strings.TrimSpace(tc.before) + "\n" + tc.line
		cfg, err := load(text)
		requireFatal(t, err, strings.Count(text, "\n")+1, tc.line, tc.message)
		fatal := err.(*FatalError)
		require.Equal(t, []int{tc.column, tc.end}, []int{fatal.Column, fatal.EndColumn}, tc.line)
		requireVerdict(t, check(text), cfg, err)
	}
}

// A line that names what is not watched, or cannot be set of it, has no effect and stays; one
// of a shard goes.
//
// Rule: CL-2, CL-10; docs/how-it-works.md, settings.
func TestClusterLinesWithoutEffect(t *testing.T) {
	file := lines("sentinel monitor m 10.0.0.1 6379 2", "#gosentinel cluster c 10.0.0.2 6379 2",
		"#gosentinel cluster-seed gone 10.0.0.2 6379", "#gosentinel cluster-set gone auth-pass x", "#gosentinel cluster-roles gone keep", "#gosentinel cluster-set m auth-pass x",
		"#gosentinel cluster-roles m restore", "#gosentinel foreign-replica c never",
		"#gosentinel shard monitor gone/a 10.0.0.2 6379 2", "#gosentinel shard config-epoch gone/a 7",
		"#gosentinel cluster-seed c 10.0.0.2 6379")
	cfg, err := load(file)
	require.NoError(t, err)
	var told []string
	for _, l := range cfg.Log {
		told = append(told, l.Text)
	}
	require.Equal(t, []string{
		"#gosentinel shard gone/...: no such cluster, ignored",
		"#gosentinel cluster-seed gone: no such cluster, ignored",
		"#gosentinel cluster-set gone: no such cluster, ignored",
		"#gosentinel cluster-roles gone: no such cluster, ignored",
		"#gosentinel cluster-set m: no such cluster, ignored",
		"#gosentinel cluster-roles m: does not apply to a master, ignored",
		"#gosentinel foreign-replica c: does not apply to a cluster, ignored",
		"Cluster c lists seed 10.0.0.2 6379 twice; ignoring the duplicate",
	}, told)
	require.Equal(t, DefaultOptions(2), cfg.State.Masters[0].Options)
	require.Equal(t, DefaultOptions(2), cfg.State.Clusters[0].Options)
	require.Zero(t, cfg.State.CurrentEpoch)
	kept := strings.Split(file, "\n")[1:8]
	written := string(Rewrite([]byte(file), cfg.Values, nil, cfg.State))
	require.Equal(t, kept, ownLines(written))
	require.Equal(t, kept, ownLines(string(Rewrite([]byte(written), cfg.Values, nil, cfg.State))))

	cfg.State.Clusters = append(cfg.State.Clusters, &Cluster{Name: "gone", Seeds: []Endpoint{{"10.0.0.7", 1}}, Options: DefaultOptions(1)})
	written = string(Rewrite([]byte(written), cfg.Values, nil, cfg.State))
	require.Equal(t, []string{kept[0], kept[4], kept[5], kept[6], "#gosentinel cluster gone 10.0.0.7 1 1"}, ownLines(written), "it is watched now, and has the defaults")
}

// Run-time changes of a cluster survive, also those that restore a default or remove it.
//
// Rule: R-23, CL-10.
func TestClusterInAStateFile(t *testing.T) {
	main := "sentinel state-config-file state\n" + clusterFile
	cfg, err := loadWithState(main, "")
	require.NoError(t, err)
	c := cfg.State.Clusters[0]
	c.Seeds, c.Shards = []Endpoint{{"10.0.0.7", 6379}}, c.Shards[1:]
	c.Options = DefaultOptions(3)
	write := func(old string) string { return string(Rewrite([]byte(old), cfg.Values, nil, cfg.State)) }
	written := write("")
	require.Contains(t, written, "\n#gosentinel cluster-set cache down-after-milliseconds 30000\n")
	require.Contains(t, written, "\n#gosentinel cluster-failover cache rescue\n")
	require.Contains(t, written, "\n#gosentinel unset cache auth-pass\n")
	require.NotContains(t, written, "parallel-syncs cache")
	require.NotContains(t, written, "foreign-replica cache")
	again, err := loadWithState(main, written)
	require.NoError(t, err)
	require.Equal(t, cfg.State.Clusters, again.State.Clusters)
	require.Equal(t, strings.TrimSpace(written), strings.TrimSpace(write(written)), "kept")

	// Removed, and its name given to a master: the other way round later.
	cfg.State.Clusters = nil
	cfg.State.Masters = append(cfg.State.Masters, &Master{Name: "cache", Addr: Endpoint{"10.0.0.1", 6379}, HasLeaderEpoch: true, Options: DefaultOptions(1)})
	written = write(written)
	require.Equal(t, []string{"#gosentinel removed cache"}, slices.DeleteFunc(ownLines(written), func(l string) bool { return !strings.Contains(l, "removed") }))
	require.NotContains(t, written, "shard")
	again, err = loadWithState(main, written)
	require.NoError(t, err)
	require.Empty(t, again.State.Clusters)
	require.Len(t, again.State.Masters, 2)
	require.Equal(t, "Not monitoring cluster 'cache' of the config file: it was removed at run time", logText(again))
	cfg.State.Masters, cfg.State.Clusters = cfg.State.Masters[:1], []*Cluster{c}
	written = write(written)
	again, err = loadWithState(main, written)
	require.NoError(t, err)
	require.NotContains(t, written, "removed")
	require.Equal(t, cfg.State.Clusters, again.State.Clusters)
}

// Who makes a cluster of a master in the main file has the last word, though the state file
// still tells of the master.
//
// Rule: R-23, CL-1.
func TestMasterBecomesCluster(t *testing.T) {
	asMaster := lines("sentinel state-config-file state", "sentinel monitor cache 10.0.0.1 6379 2", "sentinel monitor m 10.0.0.9 6379 2")
	asCluster := lines("sentinel state-config-file state", "#gosentinel cluster cache 10.0.0.1 6379 2", "sentinel monitor m 10.0.0.9 6379 2")
	for _, tc := range []struct{ was, is, kind string }{{asMaster, asCluster, "cluster"}, {asCluster, asMaster, "master"}} {
		cfg, err := loadWithState(tc.was, "")
		require.NoError(t, err)
		for _, m := range cfg.State.Masters {
			m.Replicas, m.MaxLag = []Endpoint{{"10.0.0.2", 6379}}, 7
		}
		for _, c := range cfg.State.Clusters {
			c.Shards = []*Master{{Name: "cache/0", Addr: Endpoint{"10.0.0.2", 6379}}}
		}
		state := string(Rewrite(nil, cfg.Values, nil, cfg.State))
		cfg, err = loadWithState(tc.is, state)
		require.NoError(t, err)
		require.Equal(t, []LogLine{{Level: '#', Ours: true, Text: "Ignoring the state file's entries for 'cache': the main config file now defines a " + tc.kind + " with that name"}}, cfg.Log)
		fresh, err := loadWithState(tc.is, "")
		require.NoError(t, err)
		require.Equal(t, fresh.State.Clusters, cfg.State.Clusters)
		require.Equal(t, tc.kind == "master", slices.ContainsFunc(cfg.State.Masters, func(m *Master) bool { return m.Name == "cache" && m.MaxLag == 0 }))
		state = string(Rewrite([]byte(state), cfg.Values, nil, cfg.State))
		again, err := loadWithState(tc.is, state)
		require.NoError(t, err)
		require.Empty(t, again.Log, "the lines are gone")
	}
}

// Whatever can be set of a cluster is in the file, and read again; what cannot is in no line.
//
// Rule: CL-2.
func TestClusterOptions(t *testing.T) {
	values := map[string]string{
		"quorum": "3", "down-after-milliseconds": "5", "failover-timeout": "6", "notification-script": "/bin/true", "client-reconfig-script": "/bin/true",
		"auth-pass": "p", "auth-user": "u", "rename-command": "a b", "gosentinel-max-lag": "7", "gosentinel-min-good-replicas": "1",
		"gosentinel-candidate": "10.0.0.1:1 never", "gosentinel-prefer-zone": "z", "gosentinel-maintenance": "", "gosentinel-failover-limit": "3 4000",
		"gosentinel-refused-after": "100", "gosentinel-cluster-failover": "fast", "gosentinel-cluster-takeover": "always", "gosentinel-cluster-roles": "restore",
		"gosentinel-cluster-repair": "yes", "gosentinel-cluster-shard": "10.0.0.1:1 m1", "gosentinel-wait-for-best-copy": "30s",
		"gosentinel-lost-master": "report", "gosentinel-unreachable-after": "1000",
	}
	c := &Cluster{Name: "c", Seeds: []Endpoint{{"10.0.0.1", 1}}, Options: DefaultOptions(1)}
	c.Maintenance = Maintenance{End: 5, Stamp: 4, By: peerID} // has a command of its own
	var none []string
	for _, o := range AllOptions() {
		value, listed := values[o.Name]
		require.Equal(t, o.IsOf(OfClusters), listed, o.Name)
		if !listed {
			none = append(none, strings.TrimPrefix(o.Name, ownOption)+" c ", "cluster-set c "+o.Name)
		} else if value != "" {
			_, ok := o.Set(&c.Options, strings.Fields(value))
			require.True(t, ok, o.Name)
			require.True(t, o.form == noLine || o.isSet(&c.Options), o.Name)
		}
	}
	for _, state := range []string{"", stateFile} {
		written := string(Rewrite(nil, Values{}, nil, State{DenyScriptsReconfig: true, Clusters: []*Cluster{c}, StateFile: state}))
		again, err := load(written)
		require.NoError(t, err)
		require.Equal(t, []*Cluster{c}, again.State.Clusters)
		for _, line := range none {
			require.NotContains(t, written, line)
		}
	}
}

// Rule: O-75, CL-1.
func TestCheckWarnsOfClusters(t *testing.T) {
	const c = "protected-mode yes\n#gosentinel cluster c 10.0.0.1 6379 2\n"
	for _, tc := range []struct{ file, want string }{
		{c, ""},
		{"protected-mode yes\n#gosentinel cluster c 10.0.0.1 6379 1", "2:37-38 warning quorum-one"},
		{c + "#gosentinel cluster-set c down-after-milliseconds 499", "3:51-54 warning down-after-short"},
		{c + "#gosentinel cluster-set c auth-user bob", "3:1-40 warning user-without-password"},
		{c + "#gosentinel cluster-set c auth-user bob\n#gosentinel cluster-set c auth-pass x", ""},
		{c + "#gosentinel cluster-set c auth-pass x\n#gosentinel cluster-set c auth-pass y", "3:1-38 warning given-twice"},
		{c + "#gosentinel cluster-set c rename-command a x\n#gosentinel cluster-set c rename-command b y", ""},
		{c + "#gosentinel cluster d 10.0.0.2 6379 2", ""},
		{c + "#gosentinel cluster d 10.0.0.2 6379 2\n#gosentinel cluster-seed c 10.0.0.2 6379", "3:23-38 warning same-address"},
		{c + "#gosentinel cluster-fialover c fast", "3:1-36 warning unknown-setting"},
	} {
		r := check(tc.file)
		require.Equal(t, tc.want, strings.Join(problems(r), " "), tc.file)
		for _, p := range r.Problems {
			require.NotEmpty(t, p.Hint)
		}
	}
	require.Equal(t, "did you mean 'cluster-failover'?", check(c + "#gosentinel cluster-fialover c fast").Problems[0].Hint)
	require.Equal(t, "did you mean 'auth-pass'?", check(c + "#gosentinel cluster-set c auth-pas x").Problems[0].Hint)
	require.Contains(t, check(c + "sentinel auth-pass c x").Problems[0].Hint, "`#gosentinel cluster-set c auth-pass ...`")
	for _, p := range check(c + "#gosentinel Cluster-Set c auth-pass hunter2 hunter2").Problems {
		require.NotContains(t, p.Text+p.Message+p.Hint, "hunter2")
	}
	r := check(lines("#gosentinel cluster c 10.0.0.1 x 2", "#gosentinel cluster-set c auth-pass x", "#gosentinel max-lag c 1", "#gosentinel shard monitor c/a 10.0.0.1 1 2"))
	require.Equal(t, "1:32-33 error value", problems(r)[0])
	require.NotContains(t, strings.Join(problems(r), " "), codeNoSuch, "what follows from it is not told")
}

// BenchmarkClusters shows that time grows with the number of lines only.
func BenchmarkClusters(b *testing.B) {
	for _, n := range []int{100, 1000, 10000} {
		s := State{DenyScriptsReconfig: true}
		for i := range n / 10 {
			c := &Cluster{Name: fmt.Sprintf("c%d", i), Seeds: []Endpoint{{"10.0.0.1", 1 + i}}, Options: DefaultOptions(2)}
			for k := range 3 {
				c.Shards = append(c.Shards, &Master{Name: fmt.Sprintf("c%d/%d", i, k), Addr: Endpoint{"10.0.0.1", 1 + i}})
			}
			s.Clusters = append(s.Clusters, c)
		}
		text := Rewrite(nil, Values{}, nil, s)
		b.Run(fmt.Sprintf("lines=%d/load", n), func(b *testing.B) {
			for b.Loop() {
				if _, err := load(string(text)); err != nil {
					b.Fatal(err)
				}
			}
		})
		b.Run(fmt.Sprintf("lines=%d/check", n), func(b *testing.B) {
			for b.Loop() {
				check(string(text))
			}
		})
		b.Run(fmt.Sprintf("lines=%d/rewrite", n), func(b *testing.B) {
			for b.Loop() {
				Rewrite(text, Values{}, nil, s)
			}
		})
	}
}
