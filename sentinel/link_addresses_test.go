package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/sentinel/internal/names"
)

const ownIP, otherIP = "10.0.0.1", "fd00::1"

// dualStack starts a core whose master db1 has two IPs, and is being dialled at the first.
func dualStack(t *testing.T, st conf.State) (*wires, *master) {
	w := newWires(t, st)
	w.put(Resolved{Host: "db1", IPs: []string{ownIP, otherIP}})
	w.pass(tickPeriod)
	return w, w.c.masters[0]
}

// masterDial is the latest command connection to the master.
func (w *wires) masterDial() Dial { return w.dials[w.to(6379, false)] }

// Rule: B-1128.
func TestAddressChangesOnlyAfterConnecting(t *testing.T) {
	w, m := dualStack(t, named())
	for _, timeout := range []time.Duration{names.QuickDial, 5 * time.Second} {
		for _, ip := range []string{ownIP, otherIP} {
			require.Equal(t, ip, w.masterDial().Addr.IP)
			require.Equal(t, timeout, w.masterDial().Timeout)
			w.down(6379, false, false)
			require.Equal(t, ownIP, m.addr.IP)
		}
		require.Zero(t, w.to(6379, false), "the next round waits")
		w.pass(time.Second)
	}
	w.down(6379, false, true)
	w.up(6379, false)
	require.Equal(t, otherIP, m.addr.IP)
	require.Equal(t, otherIP, w.dials[w.to(6379, true)].Addr.IP)

	w.put(Resolved{Host: "db1", IPs: []string{ownIP, otherIP}})
	w.down(6379, false, false)
	w.pass(time.Second)
	require.Equal(t, otherIP, w.masterDial().Addr.IP, "the IP that worked comes first")
}

// Rule: B-1128.
func TestAnnouncedIPIsTriedAgain(t *testing.T) {
	for _, returned := range []bool{true, false} {
		st := named()
		st.AnnounceHostnames = false
		w, m := dualStack(t, st)
		w.up(6379, false)
		w.pass(time.Second)
		w.down(6379, false, false)
		w.down(6379, false, false)
		w.put(LinkUp{Link: w.to(6379, false)})
		require.Equal(t, ownIP, w.masterDial().Addr.IP)
		want := ownIP
		if !returned {
			w.down(6379, false, false)
			want = otherIP
		}
		w.up(6379, false)
		require.True(t, m.connected())
		require.Equal(t, want, m.addr.IP)
	}
}

// Rule: B-1128, G-52.
func TestRefusedAfterWithSeveralAddresses(t *testing.T) {
	st := named()
	st.Masters[0].RefusedAfter = 100 * time.Millisecond
	w, m := dualStack(t, st)
	w.up(6379, false)
	w.pong(6379)
	w.down(6379, false, false)
	for range 20 {
		if !m.sdown && w.to(6379, false) != 0 {
			require.Equal(t, ownIP, w.masterDial().Addr.IP)
			w.down(6379, false, true)
		}
		w.pass(10 * time.Millisecond)
	}
	require.True(t, m.sdown)
}

// A local error at another IP, such as IPv6 being disabled, must not hide that the master is down.
//
// Rule: B-1128, B-310.
func TestLocalErrorAtAnotherAddress(t *testing.T) {
	w, m := dualStack(t, down(named(), 3*time.Second))
	for range 5 {
		w.down(6379, false, false)
		id := w.to(6379, false)
		w.open = without(w.open, id)
		w.put(LinkDown{Link: id, Ours: true, Reason: "cannot assign requested address"})
		w.pass(time.Second)
	}
	require.True(t, m.sdown)
}

// Rule: B-1129.
func TestBothAddressesOfDualStackNameIdentifyTheMaster(t *testing.T) {
	w, m := dualStack(t, around(named(), 0, 1))
	require.Same(t, m, w.c.findMasterByAddr(otherIP, 6379))

	w.put(request(1, "PUBLISH", helloChannel, helloOf(0, 1, otherIP+",6379", 1)))
	require.EqualValues(t, 1, m.configEpoch)
	require.Zero(t, m.switched.count)
	at, foreign := w.c.masterAddrForPeer(m.peers[0])
	require.Equal(t, otherIP, at.IP)
	require.False(t, foreign)

	w.put(Resolved{Host: "db1", IPs: []string{ownIP, otherIP, "fd00::2"}})
	require.Nil(t, w.c.findMasterByAddr(otherIP, 6379), "three addresses may be several hosts")
}

// Rule: B-1128, CL-3.
func TestSeedUsesEveryAddress(t *testing.T) {
	seed := conf.Endpoint{Host: "db1", Port: 6379}
	w := newWires(t, conf.State{
		ResolveHostnames: true,
		Clusters:         []*conf.Cluster{{Name: "c", Seeds: []conf.Endpoint{seed}, Options: conf.DefaultOptions(1)}},
	})
	w.pass(tickPeriod)
	w.put(Resolved{Host: "db1", IPs: []string{ownIP, otherIP}})
	var dialled []string
	for range 2 {
		w.pass(time.Second)
		dialled = append(dialled, w.masterDial().Addr.IP)
		w.down(6379, false, true)
	}
	require.ElementsMatch(t, []string{ownIP, otherIP}, dialled)
}
