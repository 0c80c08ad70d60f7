package roster

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// healthy is a peer that lists IDs. An upper-case letter is down since long ago.
func healthy(id, listed string) Peer {
	p := Peer{ID: id, Counts: true, IsConnected: true, HealthyFor: time.Hour, List: &List{}}
	for _, letter := range strings.Split(listed, "") {
		e := Entry{ID: strings.ToLower(letter)}
		if e.ID != letter {
			e.Down, e.DownFor = true, time.Hour
		}
		p.List.Entries = append(p.List.Entries, e)
	}
	return p
}

func dead(id string) Peer { return Peer{ID: id, Counts: true, DeadFor: time.Hour} }

// replaced is the view of a, after d has replaced c. Its peers are b, c and d.
func replaced(change func(b, c, d *Peer)) Group {
	g := Group{Self: "a", Expected: 3, ForgetAfter: time.Minute, Peers: []Peer{healthy("b", "aCd"), dead("c"), healthy("d", "ab")}}
	change(&g.Peers[0], &g.Peers[1], &g.Peers[2])
	return g
}

// Rule: E-72.
func TestPeerIsForgottenOnlyIfTheExpectedOthersAgree(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(b, c, d *Peer)
		want   bool
	}{
		"replaced":                   {func(_, _, _ *Peer) {}, true},
		"already forgotten by b":     {func(b, _, _ *Peer) { *b = healthy("b", "ad") }, true},
		"another process has its IP": {func(b, c, _ *Peer) { *b, c.IsDisplaced = healthy("b", "acd"), true }, true},
		"not down for long":          {func(_, c, _ *Peer) { c.DeadFor = 59 * time.Second }, false},
		"no replacement":             {func(_, _, d *Peer) { *d = dead("d") }, false},
		"d has just returned":        {func(_, _, d *Peer) { d.HealthyFor = time.Second }, false},
		"old list":                   {func(b, _, _ *Peer) { b.List.Age = 6 * time.Second }, false},
		"b has not met d":            {func(b, _, _ *Peer) { *b = healthy("b", "aC") }, false},
		"d has not met a":            {func(_, _, d *Peer) { *d = healthy("d", "b") }, false},
		"b reaches c":                {func(b, _, _ *Peer) { *b = healthy("b", "acd") }, false},
		"b has reached c recently":   {func(b, _, _ *Peer) { b.List.Entries[1].DownFor = 31 * time.Second }, false},
		"denied list":                {func(b, _, _ *Peer) { b.List = &List{IsDenied: true} }, false},
	} {
		g := replaced(tc.change)
		require.Equal(t, tc.want, g.MayForget(g.Peers[1]), name)
	}
	g := replaced(func(_, c, _ *Peer) { c.DeadFor = 6 * time.Second })
	g.ForgetAfter = time.Second
	require.False(t, g.MayForget(g.Peers[1]), "its leases may not have ended")
}

// Rule: E-71, E-73.
func TestVotersAndLeases(t *testing.T) {
	with := func(p Peer, change func(*Peer)) Peer {
		change(&p)
		return p
	}
	for name, tc := range map[string]struct {
		peers          []Peer
		voters, leases int
	}{
		"after RESET":               {nil, 3, 0},
		"healthy":                   {[]Peer{healthy("b", "ac"), healthy("c", "ab")}, 3, 2},
		"one is down":               {[]Peer{healthy("b", "aC"), dead("c")}, 3, 2},
		"this one was replaced":     {[]Peer{healthy("b", "acd"), dead("c")}, 4, 3},
		"this one was forgotten":    {[]Peer{healthy("b", "cd"), dead("c")}, 4, 0},
		"this one is seen down":     {[]Peer{healthy("b", "Ac"), dead("c")}, 3, 0},
		"many dead ones":            {[]Peer{healthy("b", "acWXYZ"), healthy("c", "ab")}, 7, 3},
		"Redis Sentinel's dead":     {[]Peer{with(healthy("b", "acXY"), func(p *Peer) { p.IsOriginal = true })}, 3, 2},
		"disproved ID":              {[]Peer{healthy("b", "acx"), {ID: "x"}}, 3, 2},
		"list of a closed link":     {[]Peer{with(healthy("b", "acX"), func(p *Peer) { p.IsConnected, p.List.Age = false, 1 }), healthy("c", "aB")}, 3, 2},
		"contact within the window": {[]Peer{with(healthy("b", "acd"), func(p *Peer) { p.List.Age = 30 * time.Second })}, 3, 3},
		"isolated for longer":       {[]Peer{with(healthy("b", "ac"), func(p *Peer) { p.List.Age = 31 * time.Second })}, 3, 0},
		"denied list":               {[]Peer{with(healthy("b", ""), func(p *Peer) { p.List.IsDenied = true })}, 3, 2},
	} {
		g := Group{Self: "a", Expected: 3, ForgetAfter: time.Minute, Peers: tc.peers}
		require.Equal(t, tc.voters, g.Voters(), name)
		require.Equal(t, tc.leases, g.LeasesNeeded(), name)
	}
}

// Rule: E-72.
func TestReplicaIsForgottenOnlyWithAReplacement(t *testing.T) {
	require.True(t, Replicas{Expected: 2, InSync: 2, ForgetAfter: time.Minute}.MayForget(time.Minute))
	require.False(t, Replicas{Expected: 2, InSync: 2, ForgetAfter: time.Minute}.MayForget(time.Second))
	require.False(t, Replicas{Expected: 2, InSync: 1}.MayForget(time.Hour))
	require.False(t, Replicas{InSync: 2}.MayForget(time.Hour))
}
