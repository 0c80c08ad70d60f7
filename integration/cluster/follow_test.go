package cluster

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

// One cluster from its discovery on: its shards are masters, a failover that it makes by
// itself is told as one, a planned one loses nothing, and all is kept in the file.
//
// Rule: CL-4, CL-6, CL-7, CL-10, CL-20, CL-40, CL-80.
func TestClusterIsFollowed(t *testing.T) {
	t.Parallel()
	bed, c := start(t, testbed.RedisClusterOptions{Kinds: three})
	names := seen(t, c)
	first := c.Sentinels[0]
	listed(t, first, names)
	l := write(t, c)

	m, s := c.Node("m1"), c.Node("s1")
	begin := time.Now()
	m.Kill()
	switched(t, c, begin, names[0], m, s)
	require.NoError(t, l.Steady(patience))
	require.NoError(t, m.Up())
	fixture.Until(t, patience, func() error { return m.Follows(s.Addr()) })
	seen(t, c)

	begin = time.Now()
	fixture.Until(t, patience, func() error { // it is refused while the failover before it ends
		_, err := first.Do("SENTINEL", "FAILOVER", names[0])
		return err
	})
	switched(t, c, begin, names[0], s, m)
	require.NoError(t, c.Settle(patience))
	require.NoError(t, l.Steady(patience))
	l.End()
	lost, err := l.LostOf(0, begin)
	require.NoError(t, err)
	require.Zero(t, lost)
	ordered(t, c)

	seen(t, c)
	restarted(t, c, names)
	original(t, bed, c, names)
}

// listed checks what a Sentinel shows of the cluster.
func listed(t *testing.T, s *testbed.Sentinel, names []string) {
	t.Helper()
	v, err := s.Do("SENTINEL", "CLUSTERS")
	require.NoError(t, err)
	require.Equal(t, []string{"drx"}, testbed.Texts(v))
	v, err = s.Do("SENTINEL", "CLUSTER", "drx")
	require.NoError(t, err)
	shown := map[string]resp.Value{}
	for i := 0; i+1 < len(v.Elems); i += 2 {
		shown[v.Elems[i].Str] = v.Elems[i+1]
	}
	require.Equal(t, "drx", shown["name"].Str)
	require.Equal(t, "up", shown["state"].Str)
	for field, want := range map[string]int64{"size": 3, "masters-up": 3, "masters-needed": 2, "slots-covered": 16384, "node-timeout-ms": 1000,
		"quorum": 2, "sentinels": 3, "sentinels-usable": 3, "sentinels-needed": 2} {
		require.Equal(t, want, shown[field].Int, field)
	}
	v, err = s.Do("SENTINEL", "MASTERS")
	require.NoError(t, err)
	var got []string
	for _, m := range v.Elems {
		got = append(got, reply.FieldsOf(m)["name"])
	}
	require.ElementsMatch(t, names, got)
	_, err = s.Do("SENTINEL", "CLUSTER", "nope")
	require.EqualError(t, err, "ERR No such cluster with that name")
}

// switched waits until every Sentinel has told that a shard has another master.
func switched(t *testing.T, c *testbed.RedisCluster, since time.Time, name string, from, to *testbed.Node) {
	t.Helper()
	want := fmt.Sprintf("%s %s %d %s %d", name, from.Host.IP, from.Port, to.Host.IP, to.Port)
	for _, s := range c.Sentinels {
		fixture.Until(t, patience, func() error {
			for _, e := range c.Events.Named(since, s.Name, "+switch-master") {
				if e.Payload == want {
					return s.Names(name, to.Addr())
				}
			}
			return fmt.Errorf("%s has not told +switch-master %s", s.Name, want)
		})
	}
}

// restarted has all Sentinels start again, who know everything from their files: a shard is
// named before any node can have been asked.
func restarted(t *testing.T, c *testbed.RedisCluster, names []string) {
	t.Helper()
	epochs := map[string]string{}
	for _, name := range names {
		m, err := c.Sentinels[0].State(name)
		require.NoError(t, err)
		epochs[name] = m["config-epoch"]
	}
	for _, s := range c.Sentinels {
		require.True(t, s.Stop(patience))
	}
	for _, s := range c.Sentinels {
		require.NoError(t, s.Up())
		for shard, name := range names {
			m, err := c.Owner(shard)
			require.NoError(t, err)
			require.NoError(t, s.Names(name, m.Addr()))
			state, err := s.State(name)
			require.NoError(t, err)
			require.Equal(t, epochs[name], state["config-epoch"], name)
		}
		require.NoError(t, c.Events.Follow(s))
	}
	require.Equal(t, names, seen(t, c))
}

// original runs the file of a Sentinel under the original, which watches nothing and keeps the
// lines; ours goes on with what it has written.
func original(t *testing.T, bed *testbed.Bed, c *testbed.RedisCluster, names []string) {
	t.Helper()
	if bed.Programs.Original == "" {
		t.Log("skipped for want of redis-sentinel (the original)")
		return
	}
	s := c.Sentinels[2]
	require.True(t, s.Stop(patience))
	s.Kind = testbed.Original
	require.NoError(t, s.Up())
	v, err := s.Do("SENTINEL", "MASTERS")
	require.NoError(t, err)
	require.Empty(t, v.Elems)
	_, err = s.Do("SENTINEL", "FLUSHCONFIG")
	require.NoError(t, err)
	require.True(t, s.Stop(patience))
	text, err := os.ReadFile(s.Conf)
	require.NoError(t, err)
	require.Contains(t, string(text), "\n#gosentinel cluster drx ")
	require.Equal(t, len(names), strings.Count(string(text), "\n#gosentinel shard monitor drx/"))
	s.Kind = testbed.Ours
	require.NoError(t, s.Up())
	seen(t, c)
}
