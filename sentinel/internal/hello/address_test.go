package hello

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: B-932.
func TestOwnAddress(t *testing.T) {
	local := LocalIPs{"10.0.0.1": true}
	for _, tc := range []struct {
		name    string
		own     OwnAddress
		payload string
		want    bool
	}{
		{"a local IP", OwnAddress{"", 1, local}, "10.0.0.1,1,x", true},
		{"another IP", OwnAddress{"", 1, local}, "10.0.0.2,1,x", false},
		{"another port", OwnAddress{"", 1, local}, "10.0.0.1,2,x", false},
		{"no connection yet", OwnAddress{"", 1, nil}, "10.0.0.2,1,x", true},
		{"announce-ip", OwnAddress{"s1", 1, local}, "s1,1,x", true},
		{"a local IP despite announce-ip", OwnAddress{"s1", 1, local}, "10.0.0.1,1,x", false},
	} {
		require.Equal(t, tc.want, tc.own.Matches(Address([]byte(tc.payload))), tc.name)
	}
}

func TestLocalIPsAreLimited(t *testing.T) {
	ips := LocalIPs{}
	for k := range MaxLocalIPs {
		require.True(t, ips.Add(strconv.Itoa(k)))
	}
	for ip, want := range map[string]bool{"": true, "0": true, "new": false} {
		require.Equal(t, want, ips.Add(ip), ip)
	}
	ips.KeepOnly(LocalIPs{"1": true, "unknown": true})
	require.Equal(t, LocalIPs{"1": true}, ips)
}

// Rule: B-430, W-28.
func TestMoves(t *testing.T) {
	direct, unproven := Move{Host: "a", Port: 1, LeavesProof: true}, Move{Host: "a", Port: 1, IsOnChannel: true}
	toA, toB := Move{"a", 1, true, true}, Move{"b", 1, true, true}
	var current Move // a hello with the current address
	type step struct {
		second time.Duration
		move   Move
		want   bool
	}
	for name, steps := range map[string][]step{
		"separate limits": {{0, unproven, true}, {0, unproven, true}, {0, unproven, false}, {0, direct, true}, {0, direct, true}, {0, direct, false}},
		"a steady claim":  {{0, toA, false}, {2, toA, false}, {3, toA, true}},
		"a changed claim": {{0, toA, false}, {2, toB, false}, {3, toA, false}, {6, toA, true}},
		"a contradiction": {{0, toA, false}, {2, current, false}, {4, toA, false}, {5, toA, true}},
	} {
		moves, claim := NewMoves(), AddressClaim{}
		for k, s := range steps {
			if s.move == current {
				moves.RecordCurrent(s.second * time.Second)
				continue
			}
			require.Equal(t, s.want, moves.Admit(s.move, &claim, s.second*time.Second, 2*time.Second), "%s, step %d", name, k)
			require.True(t, claim.IsPending())
		}
	}
}

func TestLinesAboutDrops(t *testing.T) {
	for _, tc := range []struct{ got, want string }{
		{Drop{Master: "m", Reason: "why", Count: 1}.LogLine(), "A hello from a client was dropped: why (1 dropped so far)"},
		{Drop{"id", "m", "master m", "why", 2}.LogLine(), "The hello of Sentinel id about m from master m was dropped: why (2 dropped so far)"},
		{AcceptedAgain("id", "m", time.Minute), "Hellos of Sentinel id about m are accepted again after 60 s"},
	} {
		require.Equal(t, tc.want, tc.got)
	}
}
