package diagnose

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/cluster"
)

func codesIn(found List) (all []Code) {
	for _, f := range found {
		all = append(all, f.Code)
	}
	return all
}

// Rule: CL-82.
func TestShardFindings(t *testing.T) {
	for _, tc := range []struct {
		shard Shard
		want  []Code
		step  string
	}{
		{Shard{Replicas: 1, HasReplicaUp: true, HasReplicaElsewhere: true}, nil, ""},
		{Shard{Replicas: 1, DownFor: 30 * time.Second, NodeTimeout: 5 * time.Second}, nil, ""},
		{Shard{Replicas: 1, DownFor: 31 * time.Second, NodeTimeout: 5 * time.Second}, []Code{CodeClusterStuck}, "SENTINEL FAILOVER"},
		{Shard{ShardRef: ShardRef{NodeID: "abc"}}, []Code{CodeNoReplica}, "--cluster-master-id abc"},
		{Shard{ShardRef: ShardRef{Cluster: "c", IsSupervised: true}, Replicas: 1, HasReplicaUp: true}, []Code{CodeNoReplica}, "apply c"},
		{Shard{Replicas: 1, Interruption: &Interruption{Slot: 5, SourceID: "abc"}}, []Code{CodeSlotsLost}, "SETSLOT 5 IMPORTING abc"},
		{Shard{Replicas: 1, IsRefusing: true, Interruption: &Interruption{IsSourceReplaced: true}}, []Code{CodeClusterDown}, "finish-migration"},
	} {
		var found List
		tc.shard.Find(&found)
		require.Equal(t, tc.want, codesIn(found), tc.step)
		if len(found) > 0 {
			require.Contains(t, found[0].Step, tc.step)
		}
	}
}

// Rule: CL-82.
func TestClusterFindings(t *testing.T) {
	whole, partial, open := &cluster.View{Covered: cluster.Slots}, &cluster.View{Covered: 1}, []int{5}
	piledUp := []PlacedShard{{"c/a", "h1"}, {"c/b", "h1"}, {"c/c", "h2"}}
	for _, tc := range []struct {
		cluster Cluster
		want    []Code
		step    string
	}{
		{Cluster{View: whole}, nil, ""},
		{Cluster{View: partial}, []Code{CodeSlotsLost}, "--cluster fix"},
		{Cluster{View: partial, Migrations: Migrations{OpenSlots: open}}, []Code{CodeSlotsLost, CodeSlotsMoving}, "finish-migration"},
		{Cluster{View: whole, Migrations: Migrations{OpenSlots: open, UnchangedFor: time.Hour}}, []Code{CodeSlotsLost}, "To finish"},
		{Cluster{View: whole, Migrations: Migrations{OpenSlots: open, IsInterrupted: true}}, nil, ""},
		{Cluster{Shards: piledUp, Moves: []cluster.Move{{To: "h3:1"}}}, []Code{CodeClusterRoles, CodeMastersPiledUp}, "--to h3:1 --coordinated"},
	} {
		var found List
		tc.cluster.Find(&found)
		require.Equal(t, tc.want, codesIn(found), tc.step)
		if len(found) > 0 {
			require.Contains(t, found[0].Step, tc.step)
		}
	}
}

// Rule: CL-81.
func TestHostSurvey(t *testing.T) {
	survey := NewHostSurvey(&cluster.Outlook{Shards: []cluster.Lookout{{Name: "a"}, {Name: "b"}, {Name: "c"}}})
	for _, n := range []HostedNode{
		{Host: "h2", Shard: "c", IsMaster: true, IsUp: true}, {Host: "h1", Shard: "c"},
		{Host: "h1", Shard: "a", IsMaster: true, IsUp: true}, {Host: "h3", Shard: "a", IsUp: true},
		{Host: "h1", Shard: "b", IsMaster: true, IsUp: true, IsLocal: true}, {Host: "h3", Shard: "b", IsUp: true},
	} {
		survey.AddNode(n)
	}
	survey.AddPeer("h1", true)
	losses := survey.Assess(&Rescuers{Electorate: threeSentinels})
	require.Len(t, losses, 1)
	losses[0].Describe(ShardRef{}, []ShardNode{{Host: "h2"}, {Address: "h1:7", Host: "h1", IsDown: true}})
	var means []string
	for _, h := range survey.Hosts() {
		means = append(means, h.Means)
	}
	require.Equal(t, []string{
		"1 of 3 Sentinels would remain, 2 needed: add a Sentinel on another host",
		"all other nodes of c are down: start h1:7",
		"the host has no master",
	}, means)
}
