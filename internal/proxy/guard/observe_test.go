package guard

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// shows has an original answer its last request.
func (p *proxy) shows(source string, r Route, v Vote, leads bool) {
	require.Empty(p.t, p.step(Observation{Source: source, Serial: p.serial[source], Route: r, Voters: 3, RunID: "id-" + source, Vote: v, Leads: leads, FailoverTimeout: 3 * time.Minute}))
}

// again asks all, and has them answer.
func (p *proxy) again(answer func()) {
	p.wait(length / 4)
	answer()
	p.step(WriteWanted{})
}

// Rule: P-31, P-32, P-33, P-34, I-42.
func TestOriginalsCountWhileTheyShowNoFailover(t *testing.T) {
	p := newProxy(t, "a b c")
	asked, past := p.now, Vote{4, "id-a"}
	p.shows("a", old, past, false)
	require.Zero(t, p.lease.Until)
	p.now += ms
	p.shows("b", old, past, false)
	require.Equal(t, asked+98*ms, p.lease.Until)

	for _, v := range []Vote{{5, "id-b"}, {6, "id-c"}} { // the second hides the first
		p.again(func() { p.shows("c", old, v, false) })
	}
	quiet := func(sources ...string) {
		for _, s := range sources {
			p.shows(s, old, past, false)
		}
	}
	p.again(func() { quiet("a") })
	require.False(t, p.lease.CanSend, "b and c may lead something")
	p.again(func() {
		quiet("a")
		p.shows("c", old, Vote{6, "id-c"}, false)
	})
	require.False(t, p.lease.CanSend, "c does not, as it says")
	p.again(func() { quiet("a", "b") })
	p.again(func() { quiet("a", "b") })
	require.True(t, p.lease.CanSend, "nor does b")
	p.again(func() {
		quiet("a", "b")
		p.shows("c", old, Vote{6, "id-c"}, true)
	})
	require.False(t, p.lease.CanSend, "by hand")
	p.again(func() {
		quiet("a", "b")
		require.Empty(t, p.step(Observation{Source: "c", Serial: p.serial["c"], RunID: "id-c", Leads: true, Switching: true}))
	})
	require.False(t, p.lease.CanSend, "by hand, and c has just moved on")
	p.again(func() {
		for _, s := range []string{"a", "b", "c"} {
			p.shows(s, Route{new.Addr, 6}, Vote{6, "id-c"}, false)
		}
	})
	require.True(t, p.lease.CanSend)
	require.Equal(t, new.Addr, p.lease.Route.Addr)
}

// Rule: P-30, P-31.
func TestOriginalsCountBesideOursOnlyIfAllOfThesePromise(t *testing.T) {
	p := newProxy(t, "a b c")
	p.told(old, length, "a")
	p.shows("b", old, Vote{}, false)
	require.False(t, p.lease.CanSend, "c may be one of ours")
	p.shows("c", old, Vote{}, false)
	require.True(t, p.lease.CanSend)
	p.step(Disconnected{"a"})
	for range 10 {
		p.again(func() {
			p.shows("b", old, Vote{}, false)
			p.shows("c", old, Vote{}, false)
		})
	}
	require.False(t, p.lease.CanSend, "a may lead, and promote at once")
}

// Rule: P-31.
func TestAnOriginalThatIsUpgradedIsOurs(t *testing.T) {
	p := newProxy(t, "a b c")
	originals := func() {
		p.shows("a", old, Vote{}, false)
		p.shows("b", old, Vote{}, false)
	}
	originals()
	p.shows("c", old, Vote{}, false)
	p.again(originals)
	require.True(t, p.lease.CanSend)
	for range 10 {
		p.again(func() {
			originals()
			p.told(old, 0, "c")
		})
	}
	require.False(t, p.lease.CanSend, "it may lead, and promote at once")
	p.again(func() {
		originals()
		p.told(old, length, "c")
	})
	require.True(t, p.lease.CanSend)
}

// Rule: P-34.
func TestNoPromiseKeepsAnOriginalFromAFailoverByHand(t *testing.T) {
	p := newProxy(t, "a b c")
	ours := func() { p.told(old, length, "a", "b") }
	ours()
	p.shows("c", old, Vote{}, false)
	require.True(t, p.lease.CanSend)
	p.again(func() {
		ours()
		p.shows("c", old, Vote{5, "id-c"}, true)
	})
	require.True(t, p.lease.CanSend, "it needs the vote of one that has promised something")
	p.again(func() {
		ours()
		p.step(Observation{Source: "c", Serial: p.serial["c"], Route: old, Voters: 3, RunID: "id-c", Vote: Vote{5, "id-c"}, Leads: true, Forced: true})
	})
	require.False(t, p.lease.CanSend)
	p.again(func() {
		ours()
		p.shows("c", old, Vote{5, "id-c"}, false)
	})
	require.True(t, p.lease.CanSend, "it has given up")
}

// Rule: P-11: what a running 7.0.15 answers.
func TestWhatAnOriginalShows(t *testing.T) {
	text := func(words ...string) resp.Value {
		v := resp.Value{Kind: resp.Array}
		for _, w := range words {
			v.Elems = append(v.Elems, resp.Value{Kind: resp.Bulk, Str: w})
		}
		return v
	}
	vote := func(leader string, epoch int64) resp.Value {
		return resp.Value{Kind: resp.Array, Elems: []resp.Value{{Kind: resp.Integer}, {Kind: resp.Bulk, Str: leader}, {Kind: resp.Integer, Int: epoch}}}
	}
	row := func(flags string) resp.Value {
		return text("name", "mm", "ip", "10.0.0.1", "port", "6379", "flags", flags, "config-epoch", "4", "num-other-sentinels", "2", "failover-timeout", "180000")
	}
	here, there := text("10.0.0.1", "6379"), text("10.0.0.2", "6379")
	in, own := ParseObservation("a", 7, "id", "", []resp.Value{here, row("master"), vote("*", 0), here})
	require.Equal(t, "10.0.0.1:6379", own)
	require.True(t, in.Leads, "it was asked about another address: its vote is not known")
	require.Equal(t, old, in.Route)

	in, _ = ParseObservation("a", 7, "id", own, []resp.Value{here, row("master"), vote("x", 4), here})
	require.Equal(t, Observation{Source: "a", Serial: 7, Route: old, Voters: 3, RunID: "id", Vote: Vote{4, "x"}, FailoverTimeout: 3 * time.Minute}, in)
	in, _ = ParseObservation("a", 7, "id", own, []resp.Value{here, row("master,failover_in_progress"), vote("x", 4), here})
	require.True(t, in.Leads)
	require.False(t, in.Forced)
	in, _ = ParseObservation("a", 7, "id", own, []resp.Value{here, row("master,failover_in_progress,force_failover"), vote("x", 4), here})
	require.True(t, in.Forced)
	in, _ = ParseObservation("a", 7, "id", own, []resp.Value{there, row("master,failover_in_progress"), vote("x", 4), there})
	require.False(t, in.Leads, "it has promoted somebody, and names that one")
	require.Equal(t, "10.0.0.2:6379", in.Route.Addr)
	for _, torn := range [][]resp.Value{
		{here, row("master"), vote("x", 4), there},
		{resp.Err("ERR No such master with that name"), row("master"), vote("x", 4), here},
		{here, resp.Err("ERR"), vote("x", 4), here},
		{here, row("master"), resp.Err("ERR"), here},
	} {
		in, _ = ParseObservation("a", 7, "id", own, torn)
		require.True(t, in.Leads)
		require.Equal(t, torn[3].Elems != nil && torn[3].Elems[0].Str == "10.0.0.2", in.Switching)
		require.Zero(t, in.Route)
	}
	require.Equal(t, []string{"SENTINEL", "IS-MASTER-DOWN-BY-ADDR", "::1", "7", "0", unusedRunID}, ObserveCommands("mm", "[::1]:7")[2])
}
