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

// proxy simulates the environment of a Guard.
type proxy struct {
	t      *testing.T
	g      *Guard
	now    time.Duration
	serial map[string]int64 // of the last request, by source
	lease  Lease            // the latest published one
}

// newProxy returns a proxy that wants to write and has sent a request to each named Sentinel.
func newProxy(t *testing.T, sources string) *proxy {
	p := &proxy{t: t, now: time.Hour, serial: map[string]int64{}}
	p.g = New(p.now, length)
	p.step(WriteWanted{})
	for _, s := range strings.Fields(sources) {
		require.Equal(t, "ask "+s+" 250ms", p.step(Connected{s}))
	}
	return p
}

// step applies an input and returns its requests and releases as text. It stores a published Lease in
// p.lease.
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

// wait advances the clock and delivers the ticks that become due.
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

// reply makes the sources reply to their latest request, reporting three voters.
func (p *proxy) reply(r Route, granted time.Duration, sources ...string) {
	for _, s := range sources {
		require.Empty(p.t, p.step(LeaseReply{Source: s, Serial: p.serial[s], Route: r, Granted: granted, Voters: 3}))
	}
}

// Rule: P-22.
func TestLeaseNeedsEnoughSentinelsToPreventAnElection(t *testing.T) {
	for voters, need := range map[int]int{1: 1, 2: 1, 3: 2, 4: 2, 5: 3, 7: 4} {
		p := newProxy(t, "a b c d e f g")
		requestedAt := p.now
		for k, s := range strings.Fields("a b c d e f g")[:need] {
			require.False(t, p.lease.CanSend, "%d of %d", k, voters)
			p.now += ms // the time of the reply does not matter
			p.step(LeaseReply{Source: s, Serial: p.serial[s], Route: old, Granted: length, Voters: voters})
		}
		require.Equal(t, Lease{Route: old, Until: requestedAt + 245*ms, CanSend: true, CanCommit: true, Round: p.lease.Round}, p.lease, "%d", voters)
	}
	p := newProxy(t, "a b")
	p.reply(old, length, "a")
	p.reply(new, length, "b")
	require.Equal(t, new, p.lease.Route)
	require.Zero(t, p.lease.Until, "one for each of two configurations")
}

// Rule: P-11, P-22.
func TestLeasesAreRenewedWhileClientsWrite(t *testing.T) {
	p := newProxy(t, "a b c")
	p.reply(old, length, "a", "b", "c")
	for range 20 {
		until := p.lease.Until
		require.Equal(t, "ask a 250ms, ask b 250ms, ask c 250ms", p.wait(length/4))
		p.reply(old, length, "a", "b", "c")
		require.Greater(t, p.lease.Until, until)
		p.step(WriteWanted{})
	}
	p.step(Disconnected{"b"})
	p.step(Disconnected{"c"})
	require.Positive(t, p.lease.Until, "their leases stay valid")
	p.wait(length)
	require.Equal(t, Lease{Route: old, Round: p.lease.Round}, p.lease, "their leases expire")
	p.wait(idleAfter)
	require.Equal(t, "ask a 0s", p.wait(idlePeriod))
	require.Equal(t, "ask a 250ms", p.step(WriteWanted{}), "a write requests a lease immediately")
}

// Rule: P-12, R-19.
func TestTheNewestConfigurationCounts(t *testing.T) {
	p := newProxy(t, "a b c")
	p.reply(old, length, "a", "b", "c")
	require.Equal(t, "ask a 250ms", p.step(Notified{"a"}))
	p.reply(Route{"10.6.6.6:1", 2 * maxEpochJump}, length, "a")
	require.Equal(t, old, p.lease.Route, "an implausible epoch is ignored")
	p.step(Notified{"b"})
	p.reply(new, length, "b")
	require.Equal(t, new, p.lease.Route)
	require.False(t, p.lease.CanSend, "one is enough to leave the old master, not to write to the new one")
	p.step(Notified{"c"})
	p.reply(Route{"10.0.0.3:6379", new.Epoch}, length, "c")
	p.step(Notified{"a"})
	p.reply(new, length, "a")
	require.Zero(t, p.lease.Until, "two masters of one epoch")
	p.step(Notified{"c"})
	p.reply(new, length, "c")
	require.True(t, p.lease.CanSend)
}

// A master can get another address without a failover: its name resolves differently, or it is
// monitored again.
//
// Rule: P-12.
func TestAnAddressThatChangesInOneEpoch(t *testing.T) {
	p := newProxy(t, "a b c")
	p.reply(old, length, "a", "b", "c")
	moved := Route{"10.0.0.9:6379", old.Epoch}
	for end := p.now + 2*reportTTL + 4*length; p.now < end; {
		p.wait(length / 4)
		p.reply(moved, length, "a", "b", "c")
		p.step(WriteWanted{})
	}
	require.Equal(t, moved, p.lease.Route)
	require.True(t, p.lease.CanSend)
}

// Sentinels that have all lost their state restart from the first epoch.
//
// Rule: P-12.
func TestAnOlderConfigurationNeedsAMajority(t *testing.T) {
	for _, tc := range []struct {
		lower, higher string
		fallsBack     bool
	}{
		{"a b", "", true},
		{"a b", "c", false},
		{"a", "", false},
	} {
		p := newProxy(t, "a b c")
		p.reply(new, length, "a", "b", "c")
		begun := p.now
		for p.now < begun+reportTTL+2*length {
			require.Equal(t, new, p.lease.Route)
			p.wait(length / 4)
			p.reply(old, length, strings.Fields(tc.lower)...)
			p.reply(new, length, strings.Fields(tc.higher)...)
			p.step(WriteWanted{})
		}
		require.Equal(t, tc.fallsBack, p.lease.Route == old, "%+v", tc)
	}
}

// A source refuses a renewal when a vote is waiting for its lease.
//
// Rule: P-26.
func TestRefusedLeasesAreReleased(t *testing.T) {
	p := newProxy(t, "a b c")
	p.reply(old, length, "a", "b", "c")
	p.step(Applied{Round: p.lease.Round})
	p.step(Notified{"a"})
	p.reply(old, 0, "a")
	require.True(t, p.lease.CanSend, "the others are enough")
	require.Empty(t, p.step(Applied{Round: p.lease.Round - 1}), "a worker may still rely on the lease")
	require.Equal(t, "release a", p.step(Applied{Round: p.lease.Round}))

	for _, how := range []string{"drained", "answered late", "not answered"} {
		p := newProxy(t, "a b")
		p.reply(old, length, "a", "b")
		p.step(Notified{"a"})
		p.reply(old, 0, "a")
		require.False(t, p.lease.CanSend)
		require.Positive(t, p.lease.Until, "pending replies are still forwarded")
		require.Empty(t, p.step(Applied{Round: p.lease.Round}), "replies are still pending")
		switch how {
		case "drained":
			p.step(Applied{Round: p.lease.Round, Drained: true})
		case "answered late":
			require.True(t, p.lease.CanCommit)
			p.wait(drainMax)
			require.False(t, p.lease.CanCommit, "transactions can no longer be completed")
			p.wait(drainMax)
			require.Positive(t, p.lease.Until, "a write waits for its reply")
			p.step(Applied{Round: p.lease.Round, Drained: true})
		default:
			p.wait(length)
		}
		require.Zero(t, p.lease.Until)
		released := "release a, release b"
		if how == "not answered" {
			released = "" // the leases have expired
		}
		require.Equal(t, released, p.step(Applied{Round: p.lease.Round, Drained: true}), how)
	}
}

// Workers may obey a Lease that relies on a source's newer grant. The Release of the older grant must
// not end it, even if the source has refused again since.
//
// Rule: P-26.
func TestReleaseKeepsNewerLeases(t *testing.T) {
	p := newProxy(t, "a b c")
	p.reply(old, length, "a", "b", "c")
	p.step(Applied{Round: p.lease.Round})
	p.step(Notified{"a"})
	p.reply(old, 0, "a")
	first := p.lease.Round
	p.now += length / 2
	p.step(Notified{"a"})
	p.step(Notified{"b"})
	renewed := p.serial["a"]
	p.reply(old, length, "a", "b")
	require.Equal(t, p.now+245*ms, p.lease.Until, "by a and b")
	p.step(Notified{"a"})
	p.reply(old, 0, "a")
	for _, tc := range []struct {
		passed uint64
		ends   bool
	}{{first, false}, {p.lease.Round, true}} {
		out := p.g.Step(p.now, Applied{Round: tc.passed})
		require.Len(t, out, 1)
		require.Equal(t, tc.ends, out[0].(Release).Serial >= renewed)
	}
}

// A late reply to a request that was already released grants no lease.
//
// Rule: P-26.
func TestLateRepliesGrantNoLease(t *testing.T) {
	p := newProxy(t, "a b")
	p.reply(old, length, "a", "b")
	p.step(Notified{"b"})
	late := p.serial["b"]
	p.step(Notified{"a"})
	p.reply(old, 0, "a")
	p.step(Applied{Round: p.lease.Round, Drained: true})
	p.step(LeaseReply{Source: "b", Serial: late, Route: old, Granted: length, Voters: 3})
	require.Zero(t, p.lease.Until)
	p.step(Connected{"b"})
	p.step(LeaseReply{Source: "b", Serial: late, Route: old, Granted: length, Voters: 3})
	p.step(LeaseReply{Source: "unknown", Serial: late, Route: old, Granted: length, Voters: 3})
	require.Zero(t, p.lease.Until, "the reply belongs to a closed connection")
}

// Rule: P-26.
func TestIdleProxyReleasesItsLastLeaseForAVote(t *testing.T) {
	p := newProxy(t, "a b c")
	p.wait(idleAfter - ms)
	p.reply(old, length, "a", "b", "c")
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
