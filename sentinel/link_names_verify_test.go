package sentinel

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
)

// Rule: B-1125.
func TestLookupAfterConnect(t *testing.T) {
	for _, tc := range []struct {
		name     string
		announce bool
		answer   []string
		want     string
	}{
		{"moved", true, []string{"10.0.0.7"}, "10.0.0.7"},
		{"moved before the connect, IPs announced", false, []string{"10.0.0.7"}, "10.0.0.7"},
		{"one of several", true, []string{"10.0.0.7", "10.0.0.1"}, "10.0.0.1"},
		{"only the other family", true, []string{"fd00::1"}, "10.0.0.1"},
		{"failed", true, nil, "10.0.0.1"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			st := named()
			st.AnnounceHostnames = tc.announce
			w := newWires(t, st)
			w.put(Resolved{Host: "db1", IPs: []string{"10.0.0.1"}})
			w.pass(tickPeriod)
			first := w.to(6379, false)
			require.Contains(t, told(w.step(LinkUp{Link: first, Local: "10.9.9.9"})), "resolve db1")
			w.put(Resolved{Host: "db1", IPs: tc.answer})
			require.Equal(t, tc.want, w.dials[w.to(6379, false)].Addr.IP)
			require.Equal(t, tc.want == "10.0.0.1", w.to(6379, false) == first, "the connection stays")
		})
	}
}

// A peer's name moves to another Sentinel while the old one keeps answering.
//
// Rule: B-1125, E-6.
func TestPeerNameMoves(t *testing.T) {
	st := around(named(), 0, 1)
	st.Masters[0].Sentinels[0].Addr.Host = "s1"
	w := newWires(t, st)
	w.put(Resolved{Host: "s1", IPs: []string{"10.0.0.3"}})
	w.pass(tickPeriod)
	w.up(26379, false)
	w.put(Resolved{Host: "s1", IPs: []string{"10.0.0.3"}})
	require.True(t, w.c.masters[0].peers[0].proven())
	w.put(Resolved{Host: "s1", IPs: []string{"10.0.0.4"}})
	require.Equal(t, "10.0.0.4", w.dials[w.to(26379, false)].Addr.IP)
	require.False(t, w.c.masters[0].peers[0].proven())
}

// A hello names a replica as the master, at an IP that its link has not followed.
//
// Rule: B-1125, B-731.
func TestSwitchUsesTheAnnouncedIP(t *testing.T) {
	st := around(named(), 0, 1)
	st.AnnounceHostnames = false
	w := newWires(t, st)
	w.put(Resolved{Host: "db2", IPs: []string{"10.0.0.2"}})
	w.pass(tickPeriod)
	w.up(7000, false)
	w.put(Resolved{Host: "db2", IPs: []string{"10.0.0.2"}})
	w.put(Resolved{Host: "db2", IPs: []string{"10.0.0.8"}})
	w.put(request(1, "PUBLISH", helloChannel, helloOf(0, 1, "db2,7000", 1)))
	require.Equal(t, "10.0.0.8", w.c.masters[0].addr.IP)
	require.Equal(t, "10.0.0.8", w.dials[w.to(7000, false)].Addr.IP)
}

// A master answers at a replica's last IP. It is not made a replica before the name server
// has confirmed that IP.
//
// Rule: B-1126.
func TestNoReconfigurationBeforeTheLookup(t *testing.T) {
	for answer, converted := range map[string]bool{"10.0.0.2": true, "10.0.0.8": false} {
		st := watched("mm", "10.0.0.1", 6379, 1)
		st.ResolveHostnames, st.AnnounceHostnames = true, true
		st.Masters[0].GuardForeign = false
		st.Masters[0].Replicas = []conf.Endpoint{{Host: "db2", Port: 7000}}
		w := newWires(t, st)
		w.c.masters[0].monitoredSince = never // a starting Sentinel would wait anyway (B-525)
		w.put(Resolved{Host: "db2", IPs: []string{"10.0.0.2"}})
		w.pass(tickPeriod)
		w.up(6379, false)
		w.up(7000, false)
		var sent []string
		for range 4 {
			sent = append(sent, w.pass(time.Second)...)
			w.pong(6379)
			w.pong(7000)
			w.reply(6379, "INFO", resp.Str("role:master\r\nrun_id:"+peerID(0)+"\r\n"))
			sent = append(sent, w.reply(7000, "INFO", resp.Str("role:master\r\nrun_id:"+peerID(1)+"\r\n"))...)
		}
		const order = "SLAVEOF 10.0.0.1 6379"
		require.NotContains(t, sent, order)
		require.Equal(t, converted, slices.Contains(w.put(Resolved{Host: "db2", IPs: []string{answer}}), order), answer)
	}
}
