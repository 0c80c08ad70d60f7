package outage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/attempt"
	"gosentinel/sentinel/status"
)

func TestCodes(t *testing.T) {
	for kind, want := range map[attempt.Kind]string{
		attempt.Automatic: "down", attempt.Manual: "manual", attempt.Coordinated: "coordinated", attempt.Dispute: "repair", attempt.Adoption: "repair",
	} {
		require.Equal(t, want, CauseOf(kind))
	}
	for abort, want := range map[event.Type]Result{
		event.FailoverAbortNotElected: "not_elected", event.FailoverAbortNoGoodSlave: "no_good_replica", event.FailoverAbortSlaveTimeout: "promotion_timeout",
	} {
		require.Equal(t, want, ResultOf(abort))
	}
	for code, want := range map[event.LogCode]string{
		event.LogSyncLossAccepted: status.LossAccepted, event.LogSyncColdStart: status.LossColdStart,
		event.LogBestCopyPromoted: status.LossBestCopy, event.LogFailback: "",
	} {
		loss, isLoss := LossOf(code)
		require.Equal(t, want, loss)
		require.Equal(t, want != "", isLoss)
	}
}

// Rule: O-24b.
func TestWhichAbortsCountAsFailures(t *testing.T) {
	for name, tc := range map[string]struct {
		start              Start
		kind               attempt.Kind
		result             Result
		isMasterDown, want bool
	}{
		"no replica":          {Start{}, attempt.Automatic, NoGoodReplica, true, true},
		"lost to a peer":      {Start{}, attempt.Dispute, NotElected, false, false},
		"manual":              {Start{}, attempt.Manual, NotElected, false, true},
		"manual in an outage": {Start{}, attempt.Manual, NotElected, true, false},
		"startup":             {Start{IsStartup: true}, attempt.Automatic, NoGoodReplica, true, false},
		"manual at startup":   {Start{IsStartup: true}, attempt.Manual, NoGoodReplica, true, true},
		"change of members":   {Start{MayChangeMembers: true}, attempt.Dispute, NoGoodReplica, false, false},
	} {
		require.Equal(t, tc.want, Open(0, tc.start).CountsAsFailure(tc.kind, tc.result, tc.isMasterDown), name)
	}
}
