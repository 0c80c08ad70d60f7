package syncrep

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
)

// Rule: SY-9.
func TestWhenANoticeIsDue(t *testing.T) {
	const now, conn = time.Minute, 7
	for name, c := range map[string]struct {
		exchange Exchange
		isWanted bool
		want     time.Duration
	}{
		"first":                 {Exchange{}, true, now},
		"periodic":              {Exchange{sentAt: now - 1}, true, now - 1 + NoticePeriod},
		"mode off":              {Exchange{}, false, quorum.DistantFuture},
		"change with mode off":  {Exchange{sentAt: now, urgent: true}, false, now},
		"in flight":             {Exchange{sentOn: conn, urgent: true}, true, quorum.DistantFuture},
		"lost with a reconnect": {Exchange{sentOn: conn - 1, urgent: true}, true, now},
	} {
		require.Equal(t, c.want, c.exchange.Due(now, conn, c.isWanted), name)
	}
}

// Rule: SY-7, SY-9.
func TestReplyToANotice(t *testing.T) {
	notice := Notice{RunID: "peer", Setting: Setting{Replicas: 1}}
	for name, c := range map[string]struct {
		reply   resp.Value
		runID   string
		isValid bool
	}{
		"valid":            {notice.AsReply(), "peer", true},
		"another Sentinel": {notice.AsReply(), "other", false},
		"malformed":        {resp.OK, "peer", false},
	} {
		var x Exchange
		x.NoteError(1, "NOPERM no")
		require.Equal(t, NoticeDenied, x.Refusal(1))
		require.Equal(t, NoticeInconclusive, x.Refusal(2), "the peer may have been upgraded")

		x.NoteSent(time.Minute, 1)
		_, isValid := x.NoteReply(c.reply, c.runID, time.Minute)
		require.Equal(t, c.isValid, isValid, name)
		require.Equal(t, c.isValid, x.HasReplySince(time.Minute), name)
		require.Equal(t, NoticeInconclusive, x.Refusal(1), name)
		require.False(t, x.HurryIfNotSentSince(time.Minute))
		require.True(t, x.HurryIfNotSentSince(time.Minute+1))
		require.False(t, x.HurryIfNotSentSince(time.Minute+1), "it is already urgent")
	}
}
