package diagnose

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/status"
)

func subTexts(r status.Reason) (texts []string) {
	for _, sub := range r.Sub {
		texts = append(texts, sub.Text)
	}
	return texts
}

// Rule: O-30, O-31a.
func TestPingReason(t *testing.T) {
	for _, c := range []struct {
		state PingState
		ok    status.Bearing
		text  string
	}{
		{PingState{LastReplyAgo: "now"}, status.Good, "up: last valid PING reply now, down-after is "},
		{PingState{IsLoading: true}, status.Good, "; LOADING is a valid reply"},
		{PingState{NeverReplied: true, HasConnectionError: true}, status.Bad, "not SDOWN yet: no valid PING reply"},
		{PingState{HasConnectionError: true}, status.Bad, "not SDOWN yet: last valid PING reply"},
		{PingState{IsDown: true, DownCause: "timeout", Connection: "closed"}, status.Bad, ": timeout, connection is closed"},
	} {
		r := c.state.Reason()
		require.Equal(t, c.ok, r.OK, c.text)
		require.Contains(t, r.Text, c.text)
	}
}

// Rule: O-30.
func TestExpiredReportsAreListedOnlyDuringSDown(t *testing.T) {
	a := Agreement{Peers: []PeerState{
		{Name: "a", ReportsDown: true, LastReplyAgo: "now"}, {Name: "b", ReportedDown: true}, {Name: "c"}, {Name: "d", HasRepliedSinceSDown: true},
	}}
	require.Equal(t, []string{"a reports it down, last reply: now"}, subTexts(a.Reason()))
	a.IsSDown = true
	require.Equal(t, []string{
		"a reports it down, last reply: now", "b reported it down, but the report has expired", "c has not replied since SDOWN", "d reports it up",
	}, subTexts(a.Reason()))
}

// Rule: O-30.
func TestOnlyFiniteHoldsHaveATimeLeft(t *testing.T) {
	p := PendingElection{VotedFor: "peer", Holds: []ActiveHold{
		{Name: quorum.HoldLock, IsIndefinite: true}, {Name: quorum.HoldGap, Left: time.Second},
	}}
	holds := p.Reason().Sub
	require.Equal(t, "blocked: this Sentinel voted for peer", holds[0].Text)
	require.Nil(t, holds[0].Data)
	require.Equal(t, int64(1000), holds[1].Data["left_ms"])

	p.IsTilted = true
	require.Empty(t, p.Reason().Sub)
}

// Rule: O-33.
func TestStandingsBeginWithTheSelectedReplica(t *testing.T) {
	g := Ranking{Selected: 2, Basis: bestcopy.Current, Replicas: []RankedReplica{
		{Name: "a", Report: &bestcopy.Report{Rejection: replication.Rejection{Cause: replication.RejectedDown}}},
		{Name: "b", Report: &bestcopy.Report{}, SyncAdvantage: syncrep.HasEveryWrite},
		{Name: "c", Report: &bestcopy.Report{}},
	}}
	var lines []string
	for _, s := range g.Standings() {
		lines = append(lines, s.Replica+" "+s.Verdict+": "+s.Because)
	}
	require.Equal(t, []string{
		"c would be promoted: it has every acknowledged write, b is the next choice", "a rejected: down", "b eligible: c has every acknowledged write",
	}, lines)
}
