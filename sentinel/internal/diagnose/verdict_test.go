package diagnose

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

var threeSentinels = Electorate{Voters: 3, Usable: 3, Quorum: 2}

// Each step adds a condition that takes precedence over all previous ones.
//
// Rule: O-32.
func TestReadinessNamesTheFirstObstacle(t *testing.T) {
	r := Readiness{Electorate: threeSentinels, Candidate: "r:1", Sync: &status.SyncStatus{State: status.SyncActive, Risk: "a risk", NoSpare: true, Refusal: "NOAUTH"}}
	verdict, sentence := r.Verdict()
	require.Equal(t, status.VerdictReady, verdict)
	require.Equal(t, "up, ready to fail over to r:1", sentence)
	for _, step := range []struct {
		change func()
		want   string
	}{
		{func() { r.LacksGoodReplicas, r.GoodReplicas, r.MinGoodReplicas = true, 1, 2 }, "up; not ready to fail over: 1 good replica, min-good-replicas is 2"},
		{func() { r.Candidate, r.Rejections = "", "r:1: down" }, "no replica can be promoted: r:1: down"},
		{func() { r.Sync.NoSpare = false }, "a risk"},
		{func() { r.IsDiscovering = true }, "peer discovery is in progress"},
		{func() { r.IsVotingSuspended = true }, "could not be written at startup"},
		{func() { r.LastEpoch = quorum.MaxEpoch }, "epoch is at its maximum"},
		{func() { r.UnsavedPeers = 2 }, "epoch is at its maximum"},
		{func() { r.IsDurabilityStrict = true }, "2 other Sentinels cannot save a vote"},
		{func() { r.DiskProblem.Error = "full" }, "cannot be written: full"},
		{func() { r.IsDiskStalled = true }, "write has stalled"},
		{func() { r.Usable = 1 }, "1 of 3 Sentinels usable, 2 needed"},
		{func() { r.UsesLeases = true }, "the proxies cannot write, and no failover is possible: 1 of 3"},
		{func() { r.AllProxiesRefuse = true }, "a proxy refuses all commands: NOAUTH"},
		{func() { r.Sync.State = status.SyncBlocked }, "synchronous mode is blocked"},
		{func() { r.Impairment = refusal.Loading }, "LOADING"},
	} {
		step.change()
		verdict, sentence = r.Verdict()
		require.Equal(t, status.VerdictNotReady, verdict)
		require.Contains(t, sentence, step.want)
	}
}

// Rule: O-31.
func TestOutageNamesTheFirstCause(t *testing.T) {
	o := Outage{Electorate: threeSentinels, DownFor: 20 * time.Second, Ranks: 1}
	for _, step := range []struct {
		change  func()
		verdict status.Verdict
		want    string
	}{
		{func() {}, status.VerdictWaitingTurn, "ODOWN for 20 s; this Sentinel starts an election now, delayed by 1 rank"},
		{func() { o.Start.In = time.Minute }, status.VerdictWaitingTurn, "election in 60 s"},
		{func() { o.Start.IsBlocked = true }, status.VerdictWaitingTurn, "when it is no longer blocked"},
		{func() { o.RetryIn = time.Minute }, status.VerdictPaused, "retrying in 60 s"},
		{func() { o.DiscoveryLeft = time.Minute }, status.VerdictDiscovering, "has just started"},
		{func() { o.NoCandidate = &NoCandidate{IsWaiting: true, Detail: "r:1"} }, status.VerdictNoReplica, "waiting: r:1"},
		{func() { o.VoteLockLeft, o.VotedFor, o.VoteEpoch = time.Minute, "s:2", 7 }, status.VerdictYielded, "voted for s:2 in epoch 7"},
		{func() { o.Usable = 1 }, status.VerdictNoMajority, "1 of 3 Sentinels usable"},
		{func() { o.Hold = refusal.Loading }, status.VerdictHeld, "failover blocked: "},
		{func() { o.IsInMaintenance = true }, status.VerdictMaintenance, "20 s; the master"},
	} {
		step.change()
		verdict, sentence := o.Verdict()
		require.Equal(t, step.verdict, verdict)
		require.Contains(t, sentence, step.want)
	}
}

func TestDownCause(t *testing.T) {
	for want, d := range map[string]DownMaster{
		"no valid PING reply for 60 s": {Silence: time.Minute, IsUnfit: true, DataLoss: "lost", IsReplaced: true, MayHaveRestarted: true},
		"since monitoring began":       {Silence: time.Minute, NeverReplied: true},
		"lost":                         {IsUnfit: true, DataLoss: "lost", HasOtherNode: true},
		"refused":                      {Silence: time.Minute, IsHostFailing: true, HostEvidence: "refused"},
		"a replica of h:1":             {IsReplica: true, MasterHost: "h", MasterPort: 1},
		"a restart is not ruled out":   {MayHaveRestarted: true, IsSynchronous: true},
		"may lack acknowledged writes": {MayHaveRestarted: true, IsSynchronous: true, HasCurrentInfo: true},
		"restarted as a replica":       {IsUnfit: true, DataLoss: UnfitMaster(true, "is empty")},
		"the master is empty":          {IsUnfit: true, DataLoss: UnfitMaster(false, "is empty")},
		"waits to be promoted":         {MayHaveRestarted: true},
	} {
		require.Contains(t, d.Cause(), want)
	}
}
