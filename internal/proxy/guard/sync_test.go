package guard

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

var recorded = Sync{On: true, Record: "record"}

// replySync is reply with a synchronous mode.
func (p *proxy) replySync(r Route, granted time.Duration, mode Sync, sources ...string) {
	for _, s := range sources {
		p.step(LeaseReply{Source: s, Serial: p.serial[s], Route: r, Granted: granted, Voters: 3, Sync: mode})
	}
}

// Rule: SY-7.
func TestOnlyLeasesWithTheRecordCount(t *testing.T) {
	p := newProxy(t, "a b c")
	p.replySync(old, length, Sync{}, "a")
	p.replySync(old, length, recorded, "b")
	require.Zero(t, p.lease.Until)
	require.Equal(t, recorded, p.lease.Sync)
	p.replySync(old, length, recorded, "c")
	require.True(t, p.lease.CanSend)
	require.Equal(t, recorded, p.lease.Sync)
}

// Rule: SY-7.
func TestAsynchronousLeaseRunsOut(t *testing.T) {
	p := newProxy(t, "a b c")
	p.reply(old, length, "a", "b")
	until, activating := p.lease.Until, Sync{On: true, Reason: "too few replicas"}
	p.replySync(old, 0, activating, "c")
	require.Equal(t, until, p.lease.Until)
	require.False(t, p.lease.Sync.On, "writes in flight get their replies")
	for range 5 {
		p.wait(length / 4)
		p.replySync(old, length, Sync{}, "a", "b")
	}
	require.Zero(t, p.lease.Until, "one Sentinel is enough to end the renewals")
	require.Equal(t, activating, p.lease.Sync)
}

// Rule: SY-7.
func TestModeEndsOnlyInALaterEpoch(t *testing.T) {
	p := newProxy(t, "a b c")
	p.replySync(old, length, recorded, "a", "b", "c")
	p.wait(2 * reportTTL)
	require.Equal(t, recorded, p.lease.Sync, "no Sentinel responds")

	p.step(WriteWanted{})
	p.replySync(old, length, Sync{}, "a", "b", "c")
	require.Zero(t, p.lease.Until, "the Sentinels have lost the record")

	p.wait(length / 4)
	p.replySync(new, length, Sync{}, "a")
	require.Equal(t, Sync{On: true}, p.lease.Sync, "one Sentinel is not enough, and the record is outdated")
	p.replySync(new, length, Sync{}, "b")
	p.wait(length / 4)
	p.replySync(new, length, Sync{}, "a", "b")
	require.True(t, p.lease.CanSend)
	require.Zero(t, p.lease.Sync)
}

// Rule: SY-7.
func TestLeaseReplyWithSyncFields(t *testing.T) {
	row := []resp.Value{resp.Str("mm"), resp.Str("10.0.0.1"), resp.Int(6379), resp.Int(4), resp.Int(250), resp.Int(3), resp.Str("")}
	want := LeaseReply{Source: "a", Serial: 1, Route: old, Granted: length, Voters: 3}
	require.Equal(t, want, ParseLeaseReply("a", 1, resp.List(resp.List(row...))))
	want.Sync = Sync{true, "record", "reason"}
	require.Equal(t, want, ParseLeaseReply("a", 1, resp.List(resp.List(append(row, resp.Str("record"), resp.Str("reason"))...))))
}

// Rule: SY-17.
func TestSyncOffAtNeedsEnoughSentinels(t *testing.T) {
	p := newProxy(t, "a b c")
	firstRequest := p.now
	p.wait(10 * ms)
	p.replySync(old, length, Sync{}, "a")
	require.Zero(t, p.g.SyncOffAt(), "one of three is a minority")
	p.replySync(old, length, Sync{}, "b")
	require.Equal(t, firstRequest, p.g.SyncOffAt(), "the mode may have changed since the request was sent")

	p.wait(length / 4)
	p.replySync(old, length, Sync{}, "a")
	require.Equal(t, firstRequest, p.g.SyncOffAt(), "only a minority has replied again")
	p.replySync(old, length, Sync{}, "c")
	secondRequest := firstRequest + length/4
	require.Equal(t, secondRequest, p.g.SyncOffAt())

	p.wait(length / 4)
	p.replySync(old, 0, Sync{On: true}, "b", "c")
	p.replySync(old, length, Sync{}, "a")
	require.Equal(t, secondRequest, p.g.SyncOffAt(), "the majority reports the mode on")
}
