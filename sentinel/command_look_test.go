package sentinel

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
)

// looked has the requests that Look serves. rig.look compares its replies with those of a step in all tests.
var looked = [][]string{
	{"SENTINEL", "MASTERS"}, {"sentinel", "primaries"},
	{"SENTINEL", "MASTER", "mm"}, {"SENTINEL", "PRIMARY", "mm"}, {"SENTINEL", "MASTER", "no"},
	{"SENTINEL", "REPLICAS", "mm"}, {"SENTINEL", "SLAVES", "mm"}, {"SENTINEL", "REPLICAS", "no"},
	{"SENTINEL", "SENTINELS", "mm"}, {"SENTINEL", "SENTINELS", "no"},
	{"SENTINEL", "CKQUORUM", "mm"}, {"SENTINEL", "CKQUORUM", "no"},
	{"SENTINEL", "MYID"}, {"ROLE"}, {"INFO"},
}

// looks reports whether Look serves a request.
func (r *rig) looks(args ...string) bool {
	in := request(1, args...)
	_, ok := r.c.Look(nil, r.now, in.Command, in.Args, 2)
	return ok
}

// allLooks calls Look for each request in looked, and returns how many it served.
func (r *rig) allLooks() (n int) {
	for _, args := range looked {
		if r.looks(args...) {
			n++
		}
	}
	return n
}

// Rule: K-2.1, K-3, K-4: Look gives the same reply as a step, and changes nothing.
func TestLookAnswersAsAStep(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 2, 2))
	r.wait(time.Second)
	m := r.c.byName["mm"]
	for _, change := range []func(){
		func() {},
		func() { m.replicas[0].info.Announced = false },
		func() { m.peers[0].opinion.IsDown, m.peers[0].opinion.RepliedAt = true, r.now.Mono-time.Second },
		func() { m.peers[1].opinion.Leader, m.peers[1].opinion.LeaderEpoch = testID, 7 },
		func() { m.options.NotificationScript, m.options.ClientReconfigScript = "/n", "/r" },
		func() { r.c.announceHostnames = true },
		func() { r.c.tilt, r.c.tiltAt = true, r.now.Mono },
		func() { r.c.saveError = "No space left on device" },
		func() {
			m.peers[0].sdown, m.peers[0].link.sdownUsers = true, 1
			m.peers[1].sdown, m.peers[1].link.sdownUsers = true, 1
		},
	} {
		change()
		var before, after bytes.Buffer
		require.NoError(t, r.c.Dump(&before))
		require.Equal(t, len(looked), r.allLooks())
		require.NoError(t, r.c.Dump(&after))
		require.Equal(t, before.String(), after.String())
		for _, args := range looked {
			r.do(args...)
		}
	}
	for _, args := range [][]string{
		{"SENTINEL", "RESET", "mm"}, {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mm"},
		{"SENTINEL", "IS-MASTER-DOWN-BY-ADDR", "10.0.0.1", "6379", "0", "*"}, {"SENTINEL", "INFO-CACHE", "mm"},
		{"SENTINEL", "FAILOVER", "mm"}, {"PUBLISH", helloChannel, "x"},
	} {
		require.False(t, r.looks(args...), "%q", args)
	}
}

// Rule: E-40: a reply shows epochs and addresses.
func TestLookShowsNothingThatIsNotOnDisk(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 1))
	r.do("SENTINEL", "SET", "mm", "quorum", "1")
	require.Zero(t, r.allLooks())
	r.step(Persisted{Seq: r.c.seq - 1})
	require.Zero(t, r.allLooks())
	r.step(Persisted{Seq: r.c.seq})
	require.Equal(t, len(looked), r.allLooks())
}

// Rule: K-2.2, B-801: a Sentinel that is stuck looks stuck.
func TestLookSaysNothingWhenTicksAreLate(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 1))
	r.wait(time.Second)
	r.now.Mono = r.c.lastTick + tickPeriod + stallMin
	require.Equal(t, len(looked), r.allLooks())
	r.now.Mono++
	require.Zero(t, r.allLooks())
	r.step(Tick{})
	require.Equal(t, len(looked), r.allLooks())
}

// A long reply is left to a step, because Look blocks the event loop.
func TestLookIsShort(t *testing.T) {
	boot := watchedNone()
	add := func() {
		boot.Masters = append(boot.Masters, watched(fmt.Sprint("m", len(boot.Masters)), "10.0.0.1", 1+len(boot.Masters), 2).Masters[0])
	}
	for range maxLookRows {
		add()
	}
	most := boot.Masters[0]
	for i := range maxLookRows {
		most.Replicas = append(most.Replicas, conf.Endpoint{Host: "10.0.0.2", Port: 1 + i})
		most.Sentinels = append(most.Sentinels, conf.Peer{Addr: conf.Endpoint{Host: "10.0.0.3", Port: 1 + i}, RunID: fmt.Sprintf("%040d", i)})
	}
	can := func(boot conf.State, args ...string) bool {
		r := newRig(t, boot)
		r.do(args...)
		return r.looks(args...)
	}
	masters, replicas, peers := []string{"SENTINEL", "MASTERS"}, []string{"SENTINEL", "REPLICAS", "m0"}, []string{"SENTINEL", "SENTINELS", "m0"}
	for _, args := range [][]string{masters, replicas, peers} {
		require.True(t, can(boot, args...), "%q", args)
	}
	most.Replicas = append(most.Replicas, conf.Endpoint{Host: "10.0.0.4", Port: 1})
	most.Sentinels = append(most.Sentinels, conf.Peer{Addr: conf.Endpoint{Host: "10.0.0.4", Port: 1}, RunID: peerID(1)})
	add()
	for _, args := range [][]string{masters, replicas, peers} {
		require.False(t, can(boot, args...), "%q", args)
	}
	require.True(t, can(boot, "INFO"))
	require.True(t, can(boot, "ROLE"))
	for len(boot.Masters) <= maxLookMasters {
		add()
	}
	require.False(t, can(boot, "INFO"))
	require.False(t, can(boot, "ROLE"))
}

// BenchmarkLook is SENTINEL MASTERS and INFO without a step.
func BenchmarkLook(b *testing.B) {
	for _, args := range [][]string{{"SENTINEL", "MASTERS"}, {"INFO"}} {
		b.Run(args[len(args)-1], func(b *testing.B) {
			c, err := New(Stamp{Mono: time.Hour}, around(watched("mm", "10.0.0.1", 6379, 2), 2, 2), 1)
			if err != nil {
				b.Fatal(err)
			}
			c.Start()
			in := request(1, args...)
			var buf []byte
			b.ReportAllocs()
			for b.Loop() {
				var ok bool
				if buf, ok = c.Look(buf[:0], Stamp{Mono: time.Hour}, in.Command, in.Args, 2); !ok {
					b.Fatal("no answer")
				}
			}
		})
	}
}

// Rule: S2.11: what is asked all day allocates nothing.
func TestLookAllocatesNothing(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 2, 2))
	buf := make([]byte, 0, 16<<10)
	for _, args := range looked {
		if args[0] == "ROLE" || len(args) > 1 && args[1] == "CKQUORUM" {
			continue // they are values
		}
		in := request(1, args...)
		require.Zero(t, testing.AllocsPerRun(100, func() { _, _ = r.c.Look(buf, r.now, in.Command, in.Args, 2) }), "%q", args)
	}
}
