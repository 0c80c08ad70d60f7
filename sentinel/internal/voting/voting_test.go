package voting

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
)

const (
	ms     = time.Millisecond
	now    = time.Minute
	period = time.Second
)

// Rule: B-320.
func TestOpinionExpires(t *testing.T) {
	o := NewOpinion(0)
	o.NoteReply(now, true, true)
	require.True(t, o.NoteVote("a", 3))
	require.False(t, o.NoteVote("a", 3))
	for _, c := range []struct {
		age    time.Duration
		isDown bool
		leader quorum.RunID
	}{{5 * period, true, "a"}, {5*period + 1, false, ""}} {
		require.Equal(t, c.isDown, o.ReportsDown(now+c.age, period), c.age)
		leader, epoch := o.ReportedVote(now+c.age, period)
		require.Equal(t, c.leader, leader, c.age)
		require.EqualValues(t, 3, epoch)
	}
}

// Rule: E-1.
func TestNextQuery(t *testing.T) {
	const up, down = false, true
	for name, c := range map[string]struct {
		replies []bool
		then    func(*Opinion)
		want    time.Duration
	}{
		"never queried":          {want: now},
		"in flight":              {then: func(o *Opinion) { o.NoteQuery(now) }, want: farAway},
		"agrees":                 {replies: []bool{down}, want: now + period},
		"disagrees":              {replies: []bool{up}, want: now + 100*ms},
		"keeps disagreeing":      {replies: []bool{up, up, up}, want: now + 400*ms},
		"at most a period":       {replies: []bool{up, up, up, up, up}, want: now + period},
		"agreement ends backoff": {replies: []bool{up, up, down, up}, want: now + 100*ms},
		"after a switch":         {replies: []bool{down}, then: (*Opinion).Reset, want: now},
	} {
		o := NewOpinion(0)
		for _, isDown := range c.replies {
			o.NoteQuery(now)
			o.EndQuery()
			o.NoteReply(now, isDown, true)
		}
		if c.then != nil {
			c.then(&o)
		}
		require.Equal(t, c.want, o.NextQuery(now, period), name)
	}
}

func TestFailingHostDiscardsAnEarlierOpinion(t *testing.T) {
	for _, isHostFailing := range []bool{false, true} {
		o := NewOpinion(0)
		o.NoteReply(now, true, true)
		o.BeginOutage(isHostFailing)
		require.Equal(t, !isHostFailing, o.IsDown)
		require.False(t, o.RepliedInOutage)
	}
}

// Rule: E-33.
func TestVoteIsWrittenOff(t *testing.T) {
	const grace = 100 * ms
	for kind, c := range map[quorum.VoteReply]struct {
		at    time.Duration
		voter quorum.Voter
	}{
		quorum.NoReply:      {now + grace + 1, quorum.Voter{Silence: 30 * ms}},
		quorum.VoteWithheld: {now + 20*ms + quorum.WithheldMax + 1, quorum.Voter{Reply: quorum.VoteWithheld, WithheldFor: 10 * ms}},
		quorum.VoteGranted:  {farAway, quorum.Voter{Reply: quorum.VoteGranted}},
	} {
		v := NewVote()
		require.True(t, v.NoteRequest(now))
		require.False(t, v.NoteRequest(now+10*ms))
		if kind != quorum.NoReply {
			v.EndRequest()
			require.True(t, v.NoteReply(now+20*ms, now, kind))
		}
		require.Equal(t, c.at, v.WriteOffAt(grace), kind)
		require.Equal(t, c.voter, v.Voter(now+30*ms, false), kind)
	}
}

func TestWithheldVoteIsRetriedWithBackoff(t *testing.T) {
	v, at := NewVote(), now
	require.Equal(t, farAway, v.RetryAt())
	for k, pause := range []time.Duration{50, 100, 200, 400, 800, 1600, 3200, 3200} {
		require.Equal(t, k == 0, v.NoteReply(at, at, quorum.VoteWithheld))
		at += pause * ms
		require.Equal(t, at, v.RetryAt())
		v.NoteRequest(at)
	}
}

// Rule: E-12.
func TestFailedCandidatesRankLast(t *testing.T) {
	for _, c := range []struct {
		failed []quorum.RunID
		want   bool
	}{{nil, true}, {[]quorum.RunID{"a"}, false}, {[]quorum.RunID{"b"}, true}, {[]quorum.RunID{"a", "b"}, true}} {
		h := NewHistory()
		for _, id := range c.failed {
			h.MarkFailed(id)
		}
		require.Equal(t, c.want, h.RanksBefore("a", "b"), c.failed)
		require.Equal(t, !c.want, h.RanksBefore("b", "a"), c.failed)
	}
}

// Rule: E-58.
func TestPauseIsLoggedOnceAndShortenedLessEachTime(t *testing.T) {
	h := NewHistory()
	h.PauseBriefly(now + time.Second)
	require.False(t, h.MarkPauseLogged(now))
	for _, left := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, 5 * time.Second} {
		h.BackOff(now + 5*time.Second)
		require.Equal(t, left == time.Second, h.MarkPauseLogged(now))
		h.ShortenPause(now)
		require.True(t, h.IsBackingOff(now+left-1))
		require.False(t, h.IsBackingOff(now+left))
	}
}

func TestOnlyAChangeImprovesTheGroup(t *testing.T) {
	h := NewHistory()
	for k, c := range []struct{ enough, restorable, want bool }{
		{true, false, true}, {true, false, false}, {true, true, true}, {false, true, false}, {true, true, true},
	} {
		require.Equal(t, c.want, h.ObserveGroup(c.enough, c.restorable), k)
	}
}

// Rule: E-34.
func TestRecoveriesAreCountedPerPeriod(t *testing.T) {
	h := NewHistory()
	for _, c := range []struct {
		at     time.Duration
		before int
	}{{now, 0}, {now + 1, 1}, {now + period, 2}, {now + period + 1, 0}, {now + period + 2, 1}} {
		require.Equal(t, c.before, h.Recoveries(c.at, period), c.at)
		h.NoteAttempt(c.at)
		h.NoteRecovery(c.at, period)
		require.Zero(t, h.Attempts)
	}
}

// Rule: E-19.
func TestExpireBackoff(t *testing.T) {
	for name, tc := range map[string]struct {
		lastAttempt, pauseUntil time.Duration
		want                    int
	}{
		"quiet":          {time.Minute, 2 * time.Minute, 0},
		"recent attempt": {9 * time.Minute, 2 * time.Minute, 3},
		"still paused":   {time.Minute, 11 * time.Minute, 3},
	} {
		h := History{Attempts: 3, Lost: 3, Expired: 3, Shortened: 3, LastAttempt: tc.lastAttempt, PauseUntil: tc.pauseUntil}
		h.ExpireBackoff(10*time.Minute, 6*time.Minute)
		require.Equal(t, [4]int{tc.want, tc.want, tc.want, tc.want}, [4]int{h.Attempts, h.Lost, h.Expired, h.Shortened}, name)
	}
}
