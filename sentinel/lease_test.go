package sentinel

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/attempt"
	"gosentinel/sentinel/internal/lease"
)

// leased returns a Sentinel with two peers and a responsive master.
func leased(t *testing.T) *rig {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 2))
	r.pong()
	return r
}

// pong delivers a PING reply from the master.
func (r *rig) pong() {
	l := r.c.byName["mm"].link
	l.pings.LastOK, l.pings.IsPending = r.now.Mono, false
}

// saved reports to the core that all state is saved.
func (r *rig) saved() []Effect { return r.step(Persisted{Seq: r.c.seq}) }

// lease requests a lease, and returns the granted milliseconds or the reason for a refusal.
func (r *rig) lease(holder string, serial, millis int) (granted int64, why string) {
	r.t.Helper()
	v := r.ask("sentinel", "lease", holder, fmt.Sprint(serial), fmt.Sprint(millis), "mm")
	require.Equal(r.t, resp.Array, v.Kind, "%s", v.Str)
	row := v.Elems[0].Elems
	return row[4].Int, row[6].Str
}

// Rule: P-20, K-2.22.
func TestLeaseCommand(t *testing.T) {
	r := leased(t)
	require.Equal(t, "*2\r\n*7\r\n$2\r\nmm\r\n$8\r\n10.0.0.1\r\n:6379\r\n:0\r\n:250\r\n:3\r\n$0\r\n\r\n$-1", r.line("sentinel", "lease", "p1", "1", "250", "mm", "nosuch"))
	for _, tc := range []struct{ words, bad string }{
		{strings.Repeat("p", 41) + " 1 250 mm", strings.Repeat("p", 41)},
		{"p\x01 1 250 mm", "p\x01"},
		{"p 0 250 mm", "0"},
		{"p x 250 mm", "x"},
		{"p 1 1001 mm", "1001"},
		{"p 1 -1 mm", "-1"},
		{"p 1 soon mm", "soon"},
		{"p x release mm", "x"},
		{"p 1 1" + strings.Repeat(" mm", 257), "mm"},
	} {
		require.Equal(t, "-ERR Invalid argument '"+tc.bad+"' for SENTINEL LEASE", r.line(append([]string{"sentinel", "lease"}, strings.Split(tc.words, " ")...)...))
	}
	require.Equal(t, "+OK", r.line("sentinel", "lease", "unknown", "1", "RELEASE", "mm", "nosuch"))
}

// Rule: P-21, P-22.
func TestWhenALeaseIsGranted(t *testing.T) {
	r := leased(t)
	m := r.c.byName["mm"]
	granted := func(want int64, why string) {
		t.Helper()
		got, reason := r.lease("p", int(r.last)+1, 1000)
		require.Equal(t, why, reason)
		require.Equal(t, want, got)
	}
	granted(1000, "")
	r.c.disk.Unsaved = true
	granted(0, "save")
	r.c.disk.Unsaved = false
	r.line("sentinel", "set", "mm", "down-after-milliseconds", "1000") // a lease must not delay the failover of an unresponsive master
	granted(500, "")
	r.advance(50 * time.Millisecond)
	granted(0, "down")
	r.line("sentinel", "set", "mm", "down-after-milliseconds", "60000")
	m.discovery.Since = r.now.Mono
	granted(0, "young")
	m.discovery.Since = never
	r.c.touch(&m.node)
	r.line("sentinel", "set", "mm", "quorum", "4") // it knows two others: it has forgotten some
	granted(0, "young")
	r.line("sentinel", "set", "mm", "quorum", "2")
	_, why := r.lease("p", 1, 1000)
	require.Equal(t, "limit", why, "an old request")
	got, why := r.lease("q", 1, 0)
	require.Equal(t, "", why)
	require.Zero(t, got, "a request for 0 ms")
	require.Equal(t, 1, m.leases.ledger.Holders())
	r.line("sentinel", "lease", "p", "1000", "release", "mm")
	r.line("sentinel", "is-master-down-by-addr", "10.0.0.1", "6379", "1", peerID(0))
	granted(0, "vote")
}

// One proxy keeps renewing, so the leases never all end, while others come and go.
//
// Rule: P-27.
func TestExpiredLeasesMakeRoom(t *testing.T) {
	r := leased(t)
	r.lease("stays", 5, 1000)
	r.c.byName["mm"].link.cmd.hasReplied = true // a large fleet waits for that
	for k := range lease.MaxHolders - 1 {
		r.lease(fmt.Sprint("former", k), 5, 100)
	}
	r.advance(99 * time.Millisecond)
	_, why := r.lease("new", 1, 100)
	require.Equal(t, "limit", why, "a valid lease is never dropped")

	r.advance(time.Millisecond)
	granted, _ := r.lease("new", 2, 100)
	require.EqualValues(t, 100, granted)
	_, why = r.lease("stays", 4, 100)
	require.Equal(t, "limit", why, "a valid lease keeps its serial")

	// A dropped holder returns. Neither its late request nor its late release ends its new lease.
	m := r.c.byName["mm"]
	r.lease("former0", 4, 100)
	granted, _ = r.lease("former0", 6, 1000)
	require.EqualValues(t, 1000, granted)
	r.ask("sentinel", "lease", "former0", "5", "RELEASE", "mm")
	require.Equal(t, r.c.now.Mono+time.Second, r.c.leasedUntil(m))
}

// A vote is cast when the last lease has expired or been released.
//
// Rule: P-23, P-24, P-27.
func TestVotesWaitForLeases(t *testing.T) {
	for _, how := range []string{"release", "time", "reset", "removed"} {
		t.Run(how, func(t *testing.T) {
			r := leased(t)
			m := r.c.byName["mm"]
			r.lease("p", 1, 400)
			r.lease("p", 2, 400)
			r.saved()
			es := r.do("sentinel", "is-master-down-by-addr", "10.0.0.1", "6379", "7", peerID(0))
			require.Equal(t, []string{"tell __gosentinel__:lease mm"}, told(es), "no vote, and no answer")
			require.Zero(t, m.ballot.Epoch)
			require.Equal(t, "*3\r\n:0\r\n$1\r\n*\r\n:0", r.line("sentinel", "is-master-down-by-addr", "10.0.0.1", "6379", "7", "*"), "opinions wait for nothing")
			_, why := r.lease("q", 1, 400)
			require.Equal(t, "vote", why)
			r.line("sentinel", "lease", "p", "1", "release", "mm")
			require.Zero(t, m.ballot.Epoch, "that one was renewed")
			want := "reply *3\r\n:0\r\n$40\r\n" + peerID(0) + "\r\n:7 *"
			switch how {
			case "release":
				es = r.do("sentinel", "lease", "p", "2", "RELEASE", "mm")
			case "reset":
				r.do("sentinel", "reset", "mm")
				require.Empty(t, told(r.do("sentinel", "is-master-down-by-addr", "10.0.0.1", "6379", "7", peerID(1))), "RESET ends no lease")
				es = r.wait(400 * time.Millisecond)
			case "removed":
				r.do("sentinel", "remove", "mm")
				r.do("sentinel", "monitor", "mm", "10.0.0.9", "6379", "2")
				require.Empty(t, told(r.do("sentinel", "is-master-down-by-addr", "10.0.0.9", "6379", "8", peerID(0))), "the name is what was leased")
				require.Equal(t, "$-1", wire(r.ask("sentinel", "lease", "p", "3", "400", "none").Elems[0]))
				_, why := r.lease("q", 2, 400)
				require.Equal(t, "young", why)
				es = r.wait(400 * time.Millisecond)
			default:
				es = r.wait(400 * time.Millisecond)
			}
			if how == "removed" {
				want = "reply *3\r\n:0\r\n$1\r\n*\r\n:0"
			}
			require.Contains(t, told(es), want)
			_, why = r.lease("q", 3, 400)
			require.NotEmpty(t, why)
		})
	}
}

// A shorter lease does not end an earlier, longer one, on which the proxy may still rely. A lease under one name of a
// master applies to all its names.
//
// Rule: P-21, P-23.
func TestShorterLeaseKeepsTheLongerOne(t *testing.T) {
	r := leased(t)
	m := r.c.byName["mm"]
	r.lease("p", 1, 400)
	r.lease("p", 2, 100)
	r.lease("q", 1, 100)
	r.do("sentinel", "lease", "q", "1", "RELEASE", "mm")
	require.Equal(t, r.now.Mono+400*time.Millisecond, r.c.leasedUntil(m))

	require.Equal(t, "+OK", r.line("sentinel", "monitor", "other", "10.0.0.1", "6379", "2"))
	r.saved()
	require.Equal(t, r.c.leasedUntil(m), r.c.leasedUntil(r.c.byName["other"]))
	r.saved()
	r.do("sentinel", "is-master-down-by-addr", "10.0.0.1", "6379", "7", peerID(0))
	_, why := r.lease("q", 2, 400)
	require.Equal(t, "vote", why)
}

// This Sentinel's own vote does not count before its leases end, and the failover is not forced.
//
// Rule: P-23, P-29.
func TestTheOwnVoteWaitsForLeases(t *testing.T) {
	r := leased(t)
	m := r.c.byName["mm"]
	r.lease("p", 1, 400)
	r.saved()
	r.c.startAttempt(m, attempt.Automatic)
	r.step(Tick{})
	r.saved()
	require.False(t, r.c.ownVoteCounts(m))
	r.do("sentinel", "lease", "p", "1", "release", "mm")
	require.True(t, r.c.ownVoteCounts(m))
}

// Rule: P-25.
func TestRestartWaitsForEarlierLeases(t *testing.T) {
	r := leased(t)
	require.Contains(t, told(r.do("sentinel", "lease", "p", "1", "400", "mm")), "persist")
	require.NotContains(t, told(r.do("sentinel", "lease", "p", "2", "400", "mm")), "persist", "once and for all")
	st, _ := r.c.Durable()
	require.True(t, st.Leases)
	again := newRig(t, st)
	ask := []string{"sentinel", "is-master-down-by-addr", "10.0.0.1", "6379", "7", peerID(0)}
	require.Empty(t, told(again.do(ask...)))
	require.Empty(t, told(again.wait(1049*time.Millisecond)))
	require.Contains(t, told(again.wait(time.Millisecond)), "persist")
	st.Leases = false
	require.Contains(t, told(newRig(t, st).do(ask...)), "persist", "without leases nothing is otherwise")
}
