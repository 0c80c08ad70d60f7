package membership

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: M-17.
func TestReliance(t *testing.T) {
	current, lagging, stopping, down := Other{true, true, true, false}, Other{true, true, false, false}, Other{true, false, true, false}, Other{}
	member := func(others ...Other) Group {
		return Group{IsMember: true, Serving: true, SyncReplicas: 1, Others: others}
	}
	require.Equal(t, Spare, member(current).Reliance())
	require.Equal(t, Needed, member(lagging, stopping, down).Reliance())
	require.Empty(t, member().Reliance(), "no server could take its place")
	require.Empty(t, Group{IsMember: true, SyncReplicas: 1, Others: []Other{down}}.Reliance(), "no master serves")
	require.Equal(t, Irreplaceable, Group{IsMaster: true, Others: []Other{stopping, down}}.Reliance())
	require.Empty(t, Group{IsMaster: true, Serving: true, Others: []Other{lagging}}.Reliance())
}

// Rule: M-17.
func TestMasterAwaitsOnlyARewriteThatGivesItASuccessor(t *testing.T) {
	rewriting := Other{Running: true, Promotable: true, Confirms: true, Rewriting: true}
	ready := Other{Running: true, Promotable: true, Confirms: true}
	lagging := Other{Running: true, Promotable: true}
	stopping := Other{Running: true, Confirms: true, Rewriting: true}
	master := func(others ...Other) Group {
		return Group{IsMaster: true, Serving: true, SyncReplicas: 1, Others: others}
	}
	require.Equal(t, AwaitsRewrite, master(rewriting, lagging).Reliance())
	require.Empty(t, master(rewriting, ready).Reliance(), "it can move now")
	require.Empty(t, master(stopping, lagging).Reliance(), "the rewrite is on a server that cannot be promoted")
	require.Equal(t, Irreplaceable, master(stopping, stopping).Reliance(), "the whole group is stopping")
	require.Empty(t, Group{IsMaster: true, Serving: true, Others: []Other{rewriting}}.Reliance(), "the group is asynchronous")
	require.Empty(t, Group{IsMaster: true, SyncReplicas: 1, Others: []Other{rewriting}}.Reliance(), "it does not serve")
}

// Rule: M-18.
func TestBuffersFor(t *testing.T) {
	require.Equal(t, Buffers{16 << 20, 128 << 20}, BuffersFor(256<<20))
	require.Equal(t, Buffers{1 << 30, 4 << 30}, BuffersFor(16<<30))
}

// Rule: M-18.
func TestForkBrake(t *testing.T) {
	var b ForkBrake
	require.False(t, b.SlowsSyncs(4, 4, time.Second), "one sync for each replica")
	require.False(t, b.SlowsSyncs(8, 4, time.Hour))
	require.True(t, b.SlowsSyncs(11, 4, time.Hour+time.Second))
	require.True(t, b.SlowsSyncs(11, 5, time.Hour+stormGap))
	require.False(t, b.SlowsSyncs(11, 4, time.Hour+stormGap+time.Second))
}
