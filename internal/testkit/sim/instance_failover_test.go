package sim

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/base/rng"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

// trio is a world of a master and two replicas, without Sentinels.
func trio(o Options) (w *World, m, t, r *Instance) {
	w = New(o)
	for k := range 3 {
		opt := InstanceOptions{Addr: memberAddr(0, k), Group: "m", SyncTakes: 50 * time.Millisecond}
		if k > 0 {
			opt.Master = memberAddr(0, 0)
		}
		w.AddInstance(opt)
	}
	w.Run(2 * time.Second)
	return w, w.insts[0], w.insts[1], w.insts[2]
}

func (i *Instance) handTo(t *Instance, more ...string) resp.Value {
	return i.Command(append([]string{"FAILOVER", "TO", t.addr.IP, strconv.Itoa(t.addr.Port)}, more...)...)
}

// Whenever a master hands over, whether the replica hangs meanwhile or has not been
// reached for a while before, no acknowledged write is lost. Writes wait for at most
// the timeout, or as long as the replica hangs and a connect that got lost takes.
func TestHandOverLosesNothing(t *testing.T) {
	const hang, connect = time.Second, time.Second
	handed := 0
	for seed := range uint64(20) {
		w, _, _, _ := trio(Options{Seed: seed, Jitter: time.Millisecond})
		for k := range 4 {
			w.AddClient("m", fmt.Sprintf("10.0.8.%d", k+1), 5*time.Millisecond, seed+uint64(k))
		}
		r := rng.New(seed)
		for range 10 {
			w.Run(r.Duration(3 * time.Second))
			to := pick(r, w.insts...)
			if r.Chance(0.3) {
				for _, i := range w.insts {
					w.Cut(i.host.ip, to.host.ip)
				}
				w.Run(r.Duration(hang / 2))
				w.At(w.now+r.Duration(hang/2), w.HealAll)
			}
			if !slices.ContainsFunc(w.insts, func(m *Instance) bool { return m.handTo(to, "TIMEOUT", "1000").Kind == resp.Simple }) {
				continue // it is the master itself, or one hands over already
			}
			if r.Chance(0.6) {
				to.Command("REPLCONF", "GETACK", "*")
			}
			if r.Chance(0.5) {
				w.Run(r.Duration(4 * time.Millisecond))
				to.Pause()
				w.At(w.now+r.Duration(hang), to.Resume)
			}
		}
		w.Run(5 * time.Second)
		_, acked, lost := w.ClientWrites(nil)
		require.Greater(t, acked, 1000, "seed %d", seed)
		require.Zero(t, lost, "seed %d", seed)
		require.Less(t, w.LongestWrite(), hang+connect, "seed %d", seed)
		for _, i := range w.insts {
			handed += i.Promotions
			require.False(t, i.handingOver(), "seed %d: %s", seed, i.name)
		}
	}
	require.Greater(t, handed, 50)
}

// What follows a write on its connection waits with it, and is answered in order.
func TestHandOverHoldsTheConnectionBack(t *testing.T) {
	w, n, m, r := testWorld()
	connect(w, n, m)
	n.notes()
	r.Pause()
	m.Write(1)
	m.handTo(r)
	n.does(sends(1, 7, "PUBLISH x a", "PING"), sends(1, 8, "PING"))
	w.Run(30 * time.Second)
	require.Empty(t, n.notes())
	m.Command("FAILOVER", "ABORT")
	w.Run(10 * time.Millisecond)
	require.Equal(t, "30.021s answer 7 PONG\n30.021s answer 8 PONG", n.notes())
}

// A client that hears of a switch, or whose master dies, does not wait on.
func TestWritersLeave(t *testing.T) {
	for name, leave := range map[string]func(w *World, m *Instance, c *Client){
		"the master dies": func(_ *World, m *Instance, _ *Client) { m.Crash(); m.Start(false) },
		"a switch":        func(_ *World, _ *Instance, c *Client) { c.leave() },
	} {
		w, m, to, _ := trio(Options{})
		c := w.AddClient("m", "10.0.8.1", 10*time.Millisecond, 1)
		w.Run(time.Second)
		to.Pause()
		w.RunUntil(time.Second, func() bool { return m.offset > to.offset })
		m.handTo(to)
		w.Run(time.Second)
		require.NotNil(t, c.open.by, name)
		waits, had := c.open.id, len(m.writes)
		leave(w, m, c)
		m.Command("FAILOVER", "ABORT")
		w.Run(time.Second)
		require.Greater(t, len(m.writes), had, name)
		require.NotContains(t, m.writes, waits, name)
	}
}

// A replica acknowledges when anybody asks it to, else every second.
func TestGetAck(t *testing.T) {
	w, m, to, _ := trio(Options{})
	acked := func() int64 { return m.clients[0].acked }
	require.Equal(t, to.addr, *m.clients[0].replica)
	require.Equal(t, acked(), m.offset)
	require.True(t, w.RunUntil(time.Second, func() bool { return m.clients[0].ackedAt == w.now }), "writes resume automatically")
	m.Write(1)
	w.Run(10 * time.Millisecond)
	require.Less(t, acked(), m.offset)
	require.Equal(t, resp.None, to.Command("REPLCONF", "GETACK", "*").Kind)
	w.Run(10 * time.Millisecond)
	require.Equal(t, acked(), m.offset)
}

// Rule: behaviour.md 5.2.
func TestInfoOfReplication(t *testing.T) {
	w := New(Options{})
	m := w.AddInstance(InstanceOptions{Addr: memberAddr(0, 0), Group: "m", MinReplicas: 1, Zone: "a"})
	told := func(i *Instance) replication.Info { return replication.ParseInfo([]byte(i.info())) }
	require.False(t, m.Write(1), "no replica")
	require.Contains(t, m.Command("SET", "k", "1").Str, "NOREPLICAS")
	r := w.AddInstance(InstanceOptions{Addr: memberAddr(0, 1), Group: "m", Master: m.addr, Empty: true, SyncTakes: time.Second})
	w.Run(500 * time.Millisecond)
	require.True(t, told(r).Empty)
	in := told(m)
	require.Equal(t, []replication.Reported{{Host: r.addr.IP, Port: r.addr.Port}}, in.Replicas, "it is sent a snapshot")
	require.Equal(t, "a", in.Zone)
	require.True(t, in.MinReplicas)
	require.Zero(t, in.GoodReplicas)

	w.Run(time.Second)
	in = told(m)
	require.True(t, in.Replicas[0].Online)
	require.Equal(t, 1, in.GoodReplicas)
	require.True(t, m.Write(1))
	w.Run(10 * time.Millisecond)
	require.EqualValues(t, 2, told(r).Keys)
	require.Zero(t, told(r).LastIO)
	w.Run(3 * time.Second)
	require.Equal(t, 3*time.Second, told(r).LastIO, "a write is the last thing that it heard")

	r.Pause()
	w.Run(12 * time.Second)
	require.Contains(t, m.info(), ",state=online,offset=1,lag=13")
	require.False(t, m.Write(2), "its only replica is silent")
}
