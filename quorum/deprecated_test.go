package quorum

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDeprecatedNamesCountVotes(t *testing.T) {
	require.Equal(t, []Voice{Mine, Held, Gone, Refusal},
		[]Voice{Hear("me", 5, 0, "me", 5), Hear("me", 5, 0, "x", 4), Hear("me", 5, 0, "x", 5), Hear("me", 5, 0, "", 0)})
	voters := []Voter{{Voice: Mine}, {Voice: Silent}}
	require.Equal(t, Won, Count(2, true, voters, 0))
	require.Equal(t, Voter{Voice: Mine}, voters[0], "the caller's slice is unchanged")
	require.Equal(t, Open, Count(2, true, []Voter{{Voice: Held, HeldFor: HeldMax}}, 0))
	require.Equal(t, Lost, Count(2, true, []Voter{{Voice: Held, HeldFor: HeldMax + 1}}, 0))
	require.Equal(t, Lost, Count(2, true, []Voter{{Voice: Mine, Reply: VoteRefused}}, 0), "the new field wins")
}

func TestDeprecatedNamesLockVotes(t *testing.T) {
	timing := Timing{ElectionTimeout: 10 * time.Second, FailoverTimeout: time.Minute}
	s := Standing{Self: "me", Current: 2, Timing: timing, Bind: timing.Bind(false, 0), VotedKnown: true}
	var b Ballot
	require.Equal(t, Cast, b.Answer(0, Ask{Epoch: 1, Candidate: "a"}, s))
	require.True(t, b.Writing())
	b.Written(0, 1)
	require.False(t, b.Writing())
	require.False(t, b.Withdraw(), "the vote is on disk")
	require.Equal(t, 500*time.Millisecond, b.BindEnd(s))
	require.Equal(t, Refused, b.Answer(s.Bind-1, Ask{Epoch: 2, Candidate: "b"}, s))
	require.Equal(t, Cast, b.Answer(s.Bind, Ask{Epoch: 2, Candidate: "b"}, s))
	require.True(t, b.Withdraw())
	require.Empty(t, b.Vote)
	require.Equal(t, Epoch(2), b.Epoch)

	b.CastSelf(time.Minute, 3, "me")
	s.SelfBound = true
	require.Equal(t, Refused, b.Answer(time.Minute, Ask{Epoch: 4, Candidate: "b"}, s))
	s.SelfBound = false
	require.Equal(t, Cast, b.Answer(time.Minute, Ask{Epoch: 4, Candidate: "b"}, s))

	b = Restore(0, 1, true)
	require.Equal(t, BootBind, b.BindEnd(s))
}
