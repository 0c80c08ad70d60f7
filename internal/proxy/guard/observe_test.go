package guard

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// observe makes a Redis Sentinel reply to its latest request.
func (p *proxy) observe(source string, r Route, v Vote, leads bool) {
	require.Empty(p.t, p.step(Observation{Source: source, Serial: p.serial[source], Route: r, Voters: 3, RunID: "id-" + source, Vote: v, Leads: leads, FailoverTimeout: 3 * time.Minute}))
}

// nextPoll advances to the next poll and calls answer to deliver the replies.
func (p *proxy) nextPoll(answer func()) {
	p.wait(length / 4)
	answer()
	p.step(WriteWanted{})
}

// Rule: P-31, P-32, P-33, P-34, I-42.
func TestRedisSentinelsCountWhileTheyShowNoFailover(t *testing.T) {
	p := newProxy(t, "a b c")
	requestedAt, past := p.now, Vote{4, "id-a"}
	p.observe("a", old, past, false)
	require.Zero(t, p.lease.Until)
	p.now += ms
	p.observe("b", old, past, false)
	require.Equal(t, requestedAt+98*ms, p.lease.Until)

	for _, v := range []Vote{{5, "id-b"}, {6, "id-c"}} { // the second hides the first
		p.nextPoll(func() { p.observe("c", old, v, false) })
	}
	quiet := func(sources ...string) {
		for _, s := range sources {
			p.observe(s, old, past, false)
		}
	}
	p.nextPoll(func() { quiet("a") })
	require.False(t, p.lease.CanSend, "b and c may lead a failover")
	p.nextPoll(func() {
		quiet("a")
		p.observe("c", old, Vote{6, "id-c"}, false)
	})
	require.False(t, p.lease.CanSend, "c leads no failover, but b may")
	p.nextPoll(func() { quiet("a", "b") })
	p.nextPoll(func() { quiet("a", "b") })
	require.True(t, p.lease.CanSend, "b leads no failover either")
	p.nextPoll(func() {
		quiet("a", "b")
		p.observe("c", old, Vote{6, "id-c"}, true)
	})
	require.False(t, p.lease.CanSend, "c leads a manual failover")
	p.nextPoll(func() {
		quiet("a", "b")
		require.Empty(t, p.step(Observation{Source: "c", Serial: p.serial["c"], RunID: "id-c", Leads: true, Switching: true}))
	})
	require.False(t, p.lease.CanSend, "c is switching masters")
	p.nextPoll(func() {
		for _, s := range []string{"a", "b", "c"} {
			p.observe(s, Route{new.Addr, 6}, Vote{6, "id-c"}, false)
		}
	})
	require.True(t, p.lease.CanSend)
	require.Equal(t, new.Addr, p.lease.Route.Addr)
}

// Rule: P-30, P-31.
func TestMixedGroupNeedsALeaseFromEveryGosentinel(t *testing.T) {
	p := newProxy(t, "a b c")
	p.reply(old, length, "a")
	p.observe("b", old, Vote{}, false)
	require.False(t, p.lease.CanSend, "c may be a gosentinel")
	p.observe("c", old, Vote{}, false)
	require.True(t, p.lease.CanSend)
	p.step(Disconnected{"a"})
	for range 10 {
		p.nextPoll(func() {
			p.observe("b", old, Vote{}, false)
			p.observe("c", old, Vote{}, false)
		})
	}
	require.False(t, p.lease.CanSend, "a may be elected and promote immediately")
}

// Rule: P-31.
func TestUpgradedRedisSentinelCountsAsGosentinel(t *testing.T) {
	p := newProxy(t, "a b c")
	observeUpstream := func() {
		p.observe("a", old, Vote{}, false)
		p.observe("b", old, Vote{}, false)
	}
	observeUpstream()
	p.observe("c", old, Vote{}, false)
	p.nextPoll(observeUpstream)
	require.True(t, p.lease.CanSend)
	for range 10 {
		p.nextPoll(func() {
			observeUpstream()
			p.reply(old, 0, "c")
		})
	}
	require.False(t, p.lease.CanSend, "it may be elected and promote immediately")
	p.nextPoll(func() {
		observeUpstream()
		p.reply(old, length, "c")
	})
	require.True(t, p.lease.CanSend)
}

// Rule: P-34.
func TestManualRedisSentinelFailoverStopsWrites(t *testing.T) {
	p := newProxy(t, "a b c")
	grantLeases := func() { p.reply(old, length, "a", "b") }
	grantLeases()
	p.observe("c", old, Vote{}, false)
	require.True(t, p.lease.CanSend)
	p.nextPoll(func() {
		grantLeases()
		p.observe("c", old, Vote{5, "id-c"}, true)
	})
	require.True(t, p.lease.CanSend, "c needs the vote of a Sentinel that has granted a lease")
	p.nextPoll(func() {
		grantLeases()
		p.step(Observation{Source: "c", Serial: p.serial["c"], Route: old, Voters: 3, RunID: "id-c", Vote: Vote{5, "id-c"}, Leads: true, Forced: true})
	})
	require.False(t, p.lease.CanSend)
	p.nextPoll(func() {
		grantLeases()
		p.observe("c", old, Vote{5, "id-c"}, false)
	})
	require.True(t, p.lease.CanSend, "c has aborted the failover")
}

// The replies are those of a running Redis 7.0.15.
//
// Rule: P-31.
func TestParseObservation(t *testing.T) {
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
	require.True(t, in.Leads, "the query named another address, so the vote is unknown")
	require.Equal(t, old, in.Route)

	in, _ = ParseObservation("a", 7, "id", own, []resp.Value{here, row("master"), vote("x", 4), here})
	require.Equal(t, Observation{Source: "a", Serial: 7, Route: old, Voters: 3, RunID: "id", Vote: Vote{4, "x"}, FailoverTimeout: 3 * time.Minute}, in)
	in, _ = ParseObservation("a", 7, "id", own, []resp.Value{here, row("master,failover_in_progress"), vote("x", 4), here})
	require.True(t, in.Leads)
	require.False(t, in.Forced)
	in, _ = ParseObservation("a", 7, "id", own, []resp.Value{here, row("master,failover_in_progress,force_failover"), vote("x", 4), here})
	require.True(t, in.Forced)
	in, _ = ParseObservation("a", 7, "id", own, []resp.Value{there, row("master,failover_in_progress"), vote("x", 4), there})
	require.False(t, in.Leads, "it has promoted a replica and reports that address")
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
