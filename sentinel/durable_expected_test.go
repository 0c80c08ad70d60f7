package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
)

// unresponsive returns a rig in epoch 4 whose master never replies, so that it is
// SDOWN after 10 s.
func unresponsive(t *testing.T, quorum, peers int) *rig {
	boot := around(watched("mm", "10.0.0.1", 6379, quorum), 1, peers)
	boot.CurrentEpoch, boot.Masters[0].DownAfter = 4, 10*time.Second
	return newRig(t, boot)
}

func (r *rig) expectsVote() bool {
	_, expected := r.c.ExpectedVote(r.now)
	return expected
}

// Rule: R-27.
func TestExpectedVoteMatchesTheStateAfterTheVote(t *testing.T) {
	for _, tc := range []struct {
		name          string
		quorum, peers int
		vote          func(r *rig)
	}{
		{"candidate", 1, 0, func(r *rig) { r.wait(time.Second) }},
		{"voter before its own SDOWN", 2, 2, func(r *rig) {
			r.ask("sentinel", "is-master-down-by-addr", "10.0.0.1", "6379", "5", peerID(0))
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := unresponsive(t, tc.quorum, tc.peers)
			r.wait(9700 * time.Millisecond)
			expected, ok := r.c.ExpectedVote(r.now)
			require.True(t, ok)
			current, _ := r.c.Durable()
			require.EqualValues(t, 4, current.CurrentEpoch, "a prediction must not change the state")
			require.Zero(t, current.Masters[0].LeaderEpoch, "a prediction must not change the state")

			tc.vote(r)
			voted, _ := r.c.Durable()
			require.EqualValues(t, 5, voted.Masters[0].LeaderEpoch)
			require.Equal(t, voted, expected)
			require.False(t, r.expectsVote(), "the vote has been cast")
		})
	}
}

// Rule: R-27.
func TestVoteIsExpectedOnlyAroundSDOWN(t *testing.T) {
	r := unresponsive(t, 2, 2) // the peers never agree, so there is no election
	start := r.now.Mono
	for _, step := range []struct {
		at   time.Duration
		want bool
	}{
		{9400 * time.Millisecond, false},
		{9600 * time.Millisecond, true},
		{11900 * time.Millisecond, true},
		{12100 * time.Millisecond, false},
	} {
		r.wait(start + step.at - r.now.Mono)
		require.Equal(t, step.want, r.expectsVote(), "after %v", step.at)
	}
}

// Rule: R-27.
func TestNoVoteIsExpected(t *testing.T) {
	t.Run("master recovers", func(t *testing.T) {
		r := unresponsive(t, 2, 2)
		r.wait(9700 * time.Millisecond)
		r.pong()
		require.False(t, r.expectsVote())
	})
	t.Run("PING in flight with a short down-after", func(t *testing.T) {
		boot := watched("mm", "10.0.0.1", 6379, 2)
		boot.Masters[0].DownAfter = 200 * time.Millisecond
		w := newWires(t, boot)
		w.pass(time.Millisecond)
		w.up(6379, false)
		for range 10 {
			w.reply(6379, "PING", resp.Status("PONG"))
			w.pass(110 * time.Millisecond)
			require.True(t, w.c.byName["mm"].link.waits)
			require.False(t, w.expectsVote())
		}
	})
	t.Run("slow disk", func(t *testing.T) {
		r := unresponsive(t, 2, 2)
		r.wait(9700 * time.Millisecond)
		r.step(Persisted{Seq: r.c.seq, Took: 2 * slowWrite})
		require.False(t, r.expectsVote())
	})
	t.Run("two masters fail together", func(t *testing.T) {
		boot := watched("m1", "10.0.0.1", 6379, 2)
		boot.Masters = append(boot.Masters, watched("m2", "10.0.0.1", 6380, 2).Masters[0])
		r := newRig(t, boot)
		r.wait(conf.DefaultOptions(2).DownAfter - 300*time.Millisecond)
		require.False(t, r.expectsVote())
		r.c.byName["m2"].link.waits = false
		require.True(t, r.expectsVote(), "only one of them fails")
	})
}
