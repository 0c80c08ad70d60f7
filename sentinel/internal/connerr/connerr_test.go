package connerr

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/status"
)

// Rule: O-31a, W-32.
func TestEnds(t *testing.T) {
	for _, tc := range []struct {
		end      End
		fault    status.ConnectionFault
		loggedAt int // the attempt; 0 = none
		line     string
	}{
		{End{Reason: ClassifyReason("no ports"), IsLocal: true, WasOpening: true}, status.FaultLocal, 0, ""},
		{End{Reason: ClassifyReason("refused"), IsRefused: true, WasOpening: true}, status.FaultRefused, 0, ""},
		{End{Reason: ClassifyReason("no route"), WasOpening: true}, status.FaultNetwork, 0, ""},
		{End{Reason: ClassifyReason("TLS alert"), WasOpening: true}, status.FaultTLS, 1, "refuses connections: TLS alert"},
		{End{Reason: ClassifyReason("reset"), WasUnanswered: true}, status.FaultClosed, 3, "closes connections without replying: reset"},
		{End{Reason: ClassifyReason(HandshakeTimeout), WasOpening: true}, "", 3, "does not respond to new connections: " + HandshakeTimeout},
	} {
		t.Run(tc.end.Reason.Text, func(t *testing.T) {
			var failure Failure
			failure.RecordEnd(0, tc.end)
			require.Equal(t, tc.fault, failure.Fault)
			var set problems.Set
			var earlyEnds EarlyEnds
			for attempt := 1; attempt <= 5; attempt++ {
				want := ""
				if attempt == tc.loggedAt {
					want = tc.line
				}
				require.Equal(t, want, tc.end.Note(&set, 0, problems.Connect, &earlyEnds))
			}
		})
	}
}

// Rule: O-31a, B-931.
func TestErrorReplies(t *testing.T) {
	for _, tc := range []struct {
		command, reply     string
		fault              status.ConnectionFault
		text, begin, ended string
	}{
		{"INFO", "DENIED one. Two.", status.FaultProtected, "DENIED one", "refuses connections", "accepts connections again"},
		{"AUTH", "WRONGPASS x.", "", "WRONGPASS x", "replies to AUTH with an error", "no longer replies to AUTH with an error"},
		{"PING", "NOAUTH x", status.FaultAuth, "rejected", "replies to PING with an error", "no longer replies with the error NOAUTH"},
		{"PING", "LOADING x", "", "LOADING x", "replies to PING with an error", "no longer replies with the error LOADING"},
		{"PING", "MISCONF x", status.FaultReply, "MISCONF x", "replies to PING with an error", "no longer replies to PING with an error"},
	} {
		t.Run(tc.reply, func(t *testing.T) {
			reply := ErrorReply{tc.command, tc.reply, tc.reply}
			fault, text := reply.Classify("rejected")
			require.Equal(t, tc.fault, fault)
			require.Equal(t, tc.text, text)
			var set problems.Set
			require.Equal(t, tc.begin+": "+tc.reply, reply.Note(&set, 0, problems.Connect))
			require.Empty(t, reply.Note(&set, time.Second, problems.Connect))
			lines := NoteSuccess(set, 2*time.Second, problems.Connect, tc.command, tc.command == "PING")
			require.Equal(t, []string{tc.ended + " (the problem lasted 2 s)"}, lines)
		})
	}
}

// Rule: O-31a.
func TestAPersistentFailureIsLoggedOnce(t *testing.T) {
	var failure Failure
	for second, want := range []bool{false, false, true, false} {
		failure.Record(time.Duration(second)*time.Second, status.FaultRefused, "refused")
		require.Equal(t, want, failure.MarkUnreachableLogged())
	}
	failure.RecordConnected()
	require.Zero(t, failure)
}
