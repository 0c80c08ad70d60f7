package synchronous

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// groupWithPendingForget writes a key, disconnects both replicas from the master, and runs SENTINEL
// FORGET for the last one. The group cannot change without a replica, so that server stays a member.
func groupWithPendingForget(t *testing.T) (*group, *proxy) {
	t.Helper()
	g := newGroup(t, fixture.Bed(t), testbed.ClusterOptions{Kinds: oneSentinel, DownAfter: 2 * time.Second, Lines: []string{modeOn}})
	p := g.proxy(t)
	p.awaitWritable(t)
	do(t, p, "SET", "key", "acknowledged")
	for _, replica := range g.Redis[1:] {
		awaitKeys(t, replica, "key")
		do(t, replica, "CONFIG", "SET", "masteruser", "unknown")
		do(t, replica, "CONFIG", "SET", "masterauth", "wrong")
	}
	do(t, g.Redis[0], "CLIENT", "KILL", "TYPE", "replica")
	fixture.Until(t, patience, func() error {
		_, err := g.Sentinels[0].Do("SENTINEL", "FORGET", g.Name, "REPLICA", g.Redis[2].Host, strconv.Itoa(g.Redis[2].Port))
		return err
	})
	return g, p
}

func (g *group) awaitReplicaCount(t *testing.T, want int) {
	t.Helper()
	fixture.Until(t, patience, func() error {
		v, err := g.Sentinels[0].Do("SENTINEL", "REPLICAS", g.Name)
		if err == nil && len(v.Elems) != want {
			err = fmt.Errorf("%d replicas are monitored, want %d", len(v.Elems), want)
		}
		return err
	})
}

// Rule: SY-8.
func TestForgottenMemberUnblocksAFailover(t *testing.T) {
	t.Parallel()
	g, p := groupWithPendingForget(t)
	g.Redis[0].Kill()
	for _, replica := range g.Redis[1:] {
		do(t, replica, "CONFIG", "SET", "masterauth", "")
	}

	_, err := g.Agree(g.Redis[0], patience)
	require.NoError(t, err)
	p.awaitWritable(t)
	require.Equal(t, "acknowledged", do(t, p, "GET", "key").Str)
	fixture.Logged(t, g.Sentinels[0].Process, "so SENTINEL FORGET is cancelled")
}

// Rule: SY-8.
func TestReusedServerOfAForgottenMemberKeepsItsData(t *testing.T) {
	t.Parallel()
	g, _ := groupWithPendingForget(t)
	master, other, reused := g.Redis[0], g.Redis[1], g.Redis[2]
	do(t, reused, "REPLICAOF", "NO", "ONE")
	do(t, reused, "SET", "own", "data")
	master.Kill()

	promoted, err := g.Agree(master, patience)
	require.NoError(t, err)
	require.Same(t, other, promoted)
	g.awaitReplicaCount(t, 1) // the former master
	require.NoError(t, reused.IsMaster())
	require.Equal(t, "data", do(t, reused, "GET", "own").Str)
}
