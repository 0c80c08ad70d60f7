package guard

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	length = 250 * time.Millisecond
	ms     = time.Millisecond
)

var (
	old = Route{"10.0.0.1:6379", 4}
	new = Route{"10.0.0.2:6379", 5}
)

// proxy plays all that is around a Guard.
type proxy struct {
	t      *testing.T
	g      *Guard
	now    time.Duration
	serial map[string]int64 // of the last request, by source
	lease  Lease            // shown last
}

// newProxy is one that wants to write, and has asked so many Sentinels.
func newProxy(t *testing.T, sources string) *proxy {
	p := &proxy{t: t, now: time.Hour, serial: map[string]int64{}}
	p.g = New(p.now, length)
	p.step(WriteWanted{})
	for _, s := range strings.Fields(sources) {
		require.Equal(t, "ask "+s+" 250ms", p.step(Connected{s}))
	}
	return p
}

// step gives all that the Guard says to one input, but what to go by: that is kept.
func (p *proxy) step(in Input) string {
	var out []string
	for _, a := range p.g.Step(p.now, in) {
		switch a := a.(type) {
		case Request:
			require.Greater(p.t, a.Serial, p.serial[a.Source])
			p.serial[a.Source] = a.Serial
			out = append(out, fmt.Sprint("ask ", a.Source, " ", a.Duration))
		case Release:
			require.GreaterOrEqual(p.t, a.Serial, p.serial[a.Source])
			out = append(out, "release "+a.Source)
		case Publish:
			require.Equal(p.t, p.lease.Round+1, a.Lease.Round)
			p.lease = a.Lease
		}
	}
	return strings.Join(out, ", ")
}

// wait lets time pass.
func (p *proxy) wait(d time.Duration) string {
	var out []string
	for end := p.now + d; ; {
		p.now = min(end, max(p.now, p.g.NextDeadline()))
		if p.now < p.g.NextDeadline() {
			return strings.Join(out, ", ")
		}
		if o := p.step(Tick{}); o != "" {
			out = append(out, o)
		}
	}
}

// told has sources answer their last request, of three voters.
func (p *proxy) told(r Route, granted time.Duration, sources ...string) {
	for _, s := range sources {
		require.Empty(p.t, p.step(LeaseReply{Source: s, Serial: p.serial[s], Route: r, Granted: granted, Voters: 3}))
	}
}

// Rule: P-22.
func TestItTakesAsManyAsCanPreventAnElection(t *testing.T) {
	for voters, need := range map[int]int{1: 1, 2: 1, 3: 2, 4: 2, 5: 3, 7: 4} {
		p := newProxy(t, "a b c d e f g")
		asked := p.now
		for k, s := range strings.Fields("a b c d e f g")[:need] {
			require.False(t, p.lease.CanSend, "%d of %d", k, voters)
			p.now += ms // when the answer comes does not matter
			p.step(LeaseReply{Source: s, Serial: p.serial[s], Route: old, Granted: length, Voters: voters})
		}
		require.Equal(t, Lease{Route: old, Until: asked + 245*ms, CanSend: true, CanCommit: true, Round: p.lease.Round}, p.lease, "%d", voters)
	}
	p := newProxy(t, "a b")
	p.told(old, length, "a")
	p.told(new, length, "b")
	require.Equal(t, new, p.lease.Route)
	require.Zero(t, p.lease.Until, "one for each of two configurations")
}

// Rule: P-11, P-22.
func TestLeasesAreRenewedWhileSomebodyWrites(t *testing.T) {
	p := newProxy(t, "a b c")
	p.told(old, length, "a", "b", "c")
	for range 20 {
		until := p.lease.Until
		require.Equal(t, "ask a 250ms, ask b 250ms, ask c 250ms", p.wait(length/4))
		p.told(old, length, "a", "b", "c")
		require.Greater(t, p.lease.Until, until)
		p.step(WriteWanted{})
	}
	p.step(Disconnected{"b"})
	p.step(Disconnected{"c"})
	require.Positive(t, p.lease.Until, "what they have promised stands")
	p.wait(length)
	require.Equal(t, Lease{Route: old, Round: p.lease.Round}, p.lease, "and ends")
	p.wait(idleAfter)
	require.Equal(t, "ask a 0s", p.wait(idlePeriod))
	require.Equal(t, "ask a 250ms", p.step(WriteWanted{}), "at once")
}

// Rule: P-12, R-19.
func TestTheNewestConfigurationCounts(t *testing.T) {
	p := newProxy(t, "a b c")
	p.told(old, length, "a", "b", "c")
	require.Equal(t, "ask a 250ms", p.step(Notified{"a"}))
	p.told(Route{"10.6.6.6:1", 2 * maxEpochJump}, length, "a")
	require.Equal(t, old, p.lease.Route, "nobody is so far ahead")
	p.step(Notified{"b"})
	p.told(new, length, "b")
	require.Equal(t, new, p.lease.Route)
	require.False(t, p.lease.CanSend, "one is enough to leave the old master, not to write to the new one")
	p.step(Notified{"c"})
	p.told(Route{"10.0.0.3:6379", new.Epoch}, length, "c")
	p.step(Notified{"a"})
	p.told(new, length, "a")
	require.Zero(t, p.lease.Until, "two masters of one epoch")
	p.step(Notified{"c"})
	p.told(new, length, "c")
	require.True(t, p.lease.CanSend)
}

// A master gets another address without a failover: its name resolves to another one, or it is monitored anew.
//
// Rule: P-12.
func TestAnAddressThatChangesInOneEpoch(t *testing.T) {
	p := newProxy(t, "a b c")
	p.told(old, length, "a", "b", "c")
	moved := Route{"10.0.0.9:6379", old.Epoch}
	for end := p.now + 2*reportTTL + 4*length; p.now < end; {
		p.wait(length / 4)
		p.told(moved, length, "a", "b", "c")
		p.step(WriteWanted{})
	}
	require.Equal(t, moved, p.lease.Route)
	require.True(t, p.lease.CanSend)
}

// Whoever sets all Sentinels up anew begins with the first epoch.
//
// Rule: P-12.
func TestAnOlderConfigurationNeedsAMajority(t *testing.T) {
	for _, tc := range []struct {
		lower, higher string
		falls         bool
	}{
		{"a b", "", true},
		{"a b", "c", false},
		{"a", "", false},
	} {
		p := newProxy(t, "a b c")
		p.told(new, length, "a", "b", "c")
		begun := p.now
		for p.now < begun+reportTTL+2*length {
			require.Equal(t, new, p.lease.Route)
			p.wait(length / 4)
			p.told(old, length, strings.Fields(tc.lower)...)
			p.told(new, length, strings.Fields(tc.higher)...)
			p.step(WriteWanted{})
		}
		require.Equal(t, tc.falls, p.lease.Route == old, "%+v", tc)
	}
}

// A source that renews nothing is asked for its vote.
//
// Rule: P-26.
func TestLeasesAreGivenBack(t *testing.T) {
	p := newProxy(t, "a b c")
	p.told(old, length, "a", "b", "c")
	p.step(Applied{Round: p.lease.Round})
	p.step(Notified{"a"})
	p.told(old, 0, "a")
	require.True(t, p.lease.CanSend, "the others are enough")
	require.Empty(t, p.step(Applied{Round: p.lease.Round - 1}), "somebody may still count on it")
	require.Equal(t, "release a", p.step(Applied{Round: p.lease.Round}))

	for _, how := range []string{"drained", "answered late", "not answered"} {
		p := newProxy(t, "a b")
		p.told(old, length, "a", "b")
		p.step(Notified{"a"})
		p.told(old, 0, "a")
		require.False(t, p.lease.CanSend)
		require.Positive(t, p.lease.Until, "replies on their way are passed on")
		require.Empty(t, p.step(Applied{Round: p.lease.Round}), "there are some")
		switch how {
		case "drained":
			p.step(Applied{Round: p.lease.Round, Drained: true})
		case "answered late":
			require.True(t, p.lease.CanCommit)
			p.wait(drainMax)
			require.False(t, p.lease.CanCommit, "transactions are not")
			p.wait(drainMax)
			require.Positive(t, p.lease.Until, "a write waits for its reply")
			p.step(Applied{Round: p.lease.Round, Drained: true})
		default:
			p.wait(length)
		}
		require.Zero(t, p.lease.Until)
		released := "release a, release b"
		if how == "not answered" {
			released = "" // they have ended by themselves
		}
		require.Equal(t, released, p.step(Applied{Round: p.lease.Round, Drained: true}), how)
	}
}

// Those who write may go by a Lease that counts on what a source has promised since: that
// is not given back with what it had promised before, though it has refused again by then.
//
// Rule: P-26.
func TestNewerPromisesAreNotGivenBackWithOlderOnes(t *testing.T) {
	p := newProxy(t, "a b c")
	p.told(old, length, "a", "b", "c")
	p.step(Applied{Round: p.lease.Round})
	p.step(Notified{"a"})
	p.told(old, 0, "a")
	first := p.lease.Round
	p.now += length / 2
	p.step(Notified{"a"})
	p.step(Notified{"b"})
	renewed := p.serial["a"]
	p.told(old, length, "a", "b")
	require.Equal(t, p.now+245*ms, p.lease.Until, "by a and b")
	p.step(Notified{"a"})
	p.told(old, 0, "a")
	for _, tc := range []struct {
		passed uint64
		ends   bool
	}{{first, false}, {p.lease.Round, true}} {
		out := p.g.Step(p.now, Applied{Round: tc.passed})
		require.Len(t, out, 1)
		require.Equal(t, tc.ends, out[0].(Release).Serial >= renewed)
	}
}

// An answer to what has been given back since promises nothing any more.
//
// Rule: P-26.
func TestLateAnswersPromiseNothing(t *testing.T) {
	p := newProxy(t, "a b")
	p.told(old, length, "a", "b")
	p.step(Notified{"b"})
	late := p.serial["b"]
	p.step(Notified{"a"})
	p.told(old, 0, "a")
	p.step(Applied{Round: p.lease.Round, Drained: true})
	p.step(LeaseReply{Source: "b", Serial: late, Route: old, Granted: length, Voters: 3})
	require.Zero(t, p.lease.Until)
	p.step(Connected{"b"})
	p.step(LeaseReply{Source: "b", Serial: late, Route: old, Granted: length, Voters: 3})
	p.step(LeaseReply{Source: "nobody", Serial: late, Route: old, Granted: length, Voters: 3})
	require.Zero(t, p.lease.Until, "it came on a connection that is gone")
}

// Rule: P-26.
func TestIdleProxyReleasesItsLastLeaseForAVote(t *testing.T) {
	p := newProxy(t, "a b c")
	p.wait(idleAfter - ms)
	p.told(old, length, "a", "b", "c")
	p.wait(2 * ms)
	require.Equal(t, "ask a 0s", p.step(Notified{"a"}))
	p.step(LeaseReply{Source: "a", Serial: p.serial["a"], Route: old, Voters: 3, Voting: true})
	require.Equal(t, "release a", p.step(Applied{Round: p.lease.Round}))
}

// Rule: P-150.
func TestDormantProxyPollsRarelyUntilItWakes(t *testing.T) {
	require.Less(t, DormantPeriod, reportTTL)
	p := newProxy(t, "a")
	p.g.SetDormant(true)
	p.now += length
	require.Equal(t, "ask a 250ms", p.step(Tick{}))
	require.Equal(t, p.now+length/4, p.g.NextDeadline(), "a lease that is wanted is still renewed")
	p.now += idleAfter
	require.Equal(t, "ask a 0s", p.step(Tick{}))
	require.Equal(t, p.now+DormantPeriod, p.g.NextDeadline())
	require.Equal(t, "ask a 0s", p.step(Notified{"a"}))
	p.g.SetDormant(false)
	require.Equal(t, "ask a 0s", p.step(Tick{}))
	require.Equal(t, p.now+idlePeriod, p.g.NextDeadline())
}
