package proxy

import (
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// writers are clients of one proxy. They may lose a connection, but must never be refused.
type writers struct{ testbed.Writers }

func startWriters(t *testing.T, d *door, n int) writers {
	group := testbed.StartWriters(n, testbed.WriterOptions{Key: "w", KeyPerWrite: true, Connect: d.dial, FixedRate: true})
	t.Cleanup(group.Stop)
	return writers{group}
}

// goOn waits until each has had some more writes acknowledged.
func (ws writers) goOn(t *testing.T, more int) {
	t.Helper()
	require.NoError(t, ws.AwaitProgress(more, patience))
}

// A master dies or hangs while clients write. Each loses its connection at most once, with the one
// write that was in flight, and none is refused. Idle clients notice nothing, and reads are served.
// Writes that had reached the replicas are kept, as are all that were acknowledged later: none went to
// the old master, which returns at its old address and at first considers itself the master.
//
// Rule: P-12, P-14, P-44, P-46, P-51, P-54.
func TestCrashThroughTheProxy(t *testing.T) {
	tier.Quick(t)
	t.Parallel()
	for _, tc := range []struct {
		name string
		hit  func(*testbed.Redis)
		heal func(*testbed.Redis) error
	}{
		{"kill -9", func(r *testbed.Redis) { r.Kill() }, (*testbed.Redis).Up},
		{"SIGSTOP", func(r *testbed.Redis) { r.Signal(syscall.SIGSTOP) }, func(r *testbed.Redis) error {
			r.Signal(syscall.SIGCONT)
			return nil
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			crash(t, tc.hit, tc.heal)
		})
	}
}

func crash(t *testing.T, hit func(*testbed.Redis), heal func(*testbed.Redis) error) {
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{DownAfter: 3 * time.Second, FailoverTimeout: 30 * time.Second})
	d := open(t, bed, c.Sentinels, "--hold", longest)
	idle := d.client(t)
	require.Equal(t, "OK", text(t, idle, "SET", "idle", "kept"))
	ws := startWriters(t, d, 4)
	ws.goOn(t, 50)

	old, err := c.Master()
	require.NoError(t, err)
	replicated := time.Now()
	reachReplicas(t, c, old)
	hit(old)
	fenced := time.Now()
	require.Equal(t, "kept", text(t, idle, "GET", "idle"))
	ws.goOn(t, 20)
	require.NoError(t, heal(old))
	ws.goOn(t, 20)
	require.NoError(t, c.Settle(patience))
	ws.goOn(t, 20)
	ws.Stop()
	require.Equal(t, "kept", text(t, idle, "GET", "idle"))
	ws.check(t, c, old, replicated, fenced)
}

// check calls checkAt on the new master.
func (ws writers) check(t *testing.T, c *testbed.Cluster, old *testbed.Redis, replicated, fenced time.Time) {
	t.Helper()
	master, err := c.Master()
	require.NoError(t, err)
	require.NotSame(t, old, master)
	at, err := master.Dial()
	require.NoError(t, err)
	defer at.Close()
	ws.checkAt(t, at, replicated, fenced)
}

// checkAt checks the stopped writers' failures and looks for their writes on a server. A write may be lost only if
// it was acknowledged after the last known replication, and began before the old master was fenced.
func (ws writers) checkAt(t *testing.T, server testbed.Server, replicated, fenced time.Time) {
	t.Helper()
	for _, w := range ws.Writers {
		failures := w.Failures()
		for _, a := range failures {
			require.NotEmpty(t, a.Server, "%s could not connect: %v", w.Key, a.Err)
			require.False(t, a.Refused(), "%s got an error reply: %v", w.Key, a.Err)
		}
		require.LessOrEqual(t, len(failures), 1, "closed connections of %s", w.Key)
		lost, err := w.Lost(server)
		require.NoError(t, err)
		for _, a := range lost {
			mayBeLost := a.End.After(replicated) && a.Begin.Before(fenced)
			require.True(t, mayBeLost, "%s is lost: %+v; replicated %v, fenced %v", w.KeyOf(a.Number), a, replicated, fenced)
		}
		t.Logf("%s %d writes, %d closed connections, %d lost that no replica had", w.Key, len(w.Acknowledged()), len(failures), len(lost))
	}
}

// reachReplicas waits until all replicas have what the master has acknowledged.
func reachReplicas(t *testing.T, c *testbed.Cluster, master *testbed.Redis) {
	t.Helper()
	at, err := master.Dial()
	require.NoError(t, err)
	defer at.Close()
	at.Timeout = patience
	text(t, at, "SET", "reached", "1") // WAIT is about what its own connection has written
	v, err := at.Do("WAIT", strconv.Itoa(len(c.Redis)-1), "0")
	require.NoError(t, err)
	require.EqualValues(t, len(c.Redis)-1, v.Int)
}
