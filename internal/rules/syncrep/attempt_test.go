package syncrep

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: SY-6, SY-8.
func TestRequiredOffsetOfAnAttempt(t *testing.T) {
	var a Attempt
	for _, c := range []struct {
		replID       string
		offset, want int64
	}{{"a", 10, 10}, {"a", 20, 10}, {"b", 30, 30}} {
		require.Equal(t, c.want, a.ObserveMaster(&replication.Info{ReplID: c.replID, MasterOffset: c.offset}))
		require.EqualValues(t, -1, a.Required(), "the master's offset does not apply to a promotion")
	}
	a.NoteRequired(40)
	require.EqualValues(t, 40, a.Required())
	for basis, want := range map[Basis]int64{Complete: 40, ColdStart: -1, Forced: -1} {
		a.NoteChoice(basis, &replication.Info{})
		require.Equal(t, want, a.Inherited(), basis)
	}
}

// Rule: SY-17, SY-20.
func TestWaitsOfAnAttempt(t *testing.T) {
	const now = time.Minute
	var a Attempt
	require.False(t, a.AdvancePoll(now, now), "the election has just requested INFO")
	require.False(t, a.AdvancePoll(a.NextPoll-1, now))
	require.True(t, a.AdvancePoll(a.NextPoll, now))

	require.True(t, a.BeginDisconnect(now, 1))
	require.False(t, a.BeginDisconnect(now, 1))
	require.True(t, a.BeginDisconnect(now, 2))

	require.True(t, a.AwaitCatchUp(now))
	require.False(t, a.AwaitCatchUp(now+detachWaitLimit))
}
