package clientpause

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
)

// Rule: B-412.
func TestDue(t *testing.T) {
	const ms = time.Millisecond
	for _, tc := range []struct {
		name   string
		change func(*Watch, *Publish)
		want   time.Duration
	}{
		{"overdue", func(*Watch, *Publish) {}, 1151 * ms},
		{"short down-after", func(_ *Watch, p *Publish) { p.DownAfter = 200 * ms }, 1051 * ms},
		{"no Pub/Sub connection", func(_ *Watch, p *Publish) { p.HasPubSub = false }, 3001 * ms},
		{"Pub/Sub connection down", func(_ *Watch, p *Publish) { p.IsPubSubUp = false }, quorum.DistantFuture},
		{"postponed", func(w *Watch, _ *Publish) { w.Postpone(2000 * ms) }, 2151 * ms},
		{"probe in flight", func(w *Watch, p *Publish) { w.RecordProbe(*p) }, quorum.DistantFuture},
		{"probe lost", func(w *Watch, p *Publish) { w.RecordProbe(*p); p.PubSub++ }, 1151 * ms},
		{"probe for another PUBLISH", func(w *Watch, p *Publish) { w.RecordProbe(*p); p.Tag++ }, 1151 * ms},
		{"reply to the probe", func(w *Watch, p *Publish) { w.RecordProbe(*p); w.RecordProbeReply(1200 * ms) }, 1250 * ms},
	} {
		var w Watch
		p := Publish{Tag: 7, SentAt: time.Second, HasPubSub: true, PubSub: 2, IsPubSubUp: true, DownAfter: time.Minute, RTT: ms}
		tc.change(&w, &p)
		require.Equal(t, tc.want, w.Due(p), tc.name)
	}
}

// Rule: B-412, O-151.
func TestAPauseLastsFromItsFirstToItsLastDetection(t *testing.T) {
	const s = time.Second
	var w Watch
	w.RecordBlocked(1 * s)
	w.RecordBlocked(12 * s)
	require.Equal(t, 22*s, w.HellosResumeAt())
	require.True(t, w.HasLasted(31*s, 11*s))
	require.False(t, w.HasLasted(31*s, 12*s))
	require.False(t, w.HasLasted(32*s, 11*s), "the evidence has expired")
	w.RecordBlocked(32 * s)
	require.False(t, w.HasLasted(32*s, s), "a new pause has begun")
	w.RecordPublishReply()
	require.False(t, w.IsCurrent(32*s))
}
