package switchover

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/refusal"
)

const ms = time.Millisecond

// Rule: G-20, G-23.
func TestDeadline(t *testing.T) {
	for _, tc := range []struct {
		name   string
		p      Progress[uint64]
		sentAt time.Duration
		want   time.Duration
	}{
		{"pause unconfirmed", Progress[uint64]{}, 0, 1600 * ms},
		{"catching up", Progress[uint64]{IsAccepted: true}, 0, 1030 * ms},
		{"late pause", Progress[uint64]{IsAccepted: true, MinPauseEnd: 1200 * ms}, 0, 1200*ms + 1},
		{"listing clients", Progress[uint64]{IsAccepted: true, Blocked: Blocked[uint64]{ListedOn: 1}}, 0, 1600 * ms},
		{"woken clients", Progress[uint64]{IsAccepted: true, Blocked: Blocked[uint64]{woken: 100}}, 0, 1230 * ms},
		{"very many woken clients", Progress[uint64]{IsAccepted: true, Blocked: Blocked[uint64]{woken: 9000}}, 0, 2030 * ms},
		{"late demotion", Progress[uint64]{Step: Demoting, IsAccepted: true}, 1100 * ms, 1700 * ms},
	} {
		tc.p.ObserveRoundTrip(10 * ms)
		tc.p.ObserveRoundTrip(ms)
		assert.Equal(t, tc.want, tc.p.Deadline(time.Second, tc.sentAt), tc.name)
	}
}

// Rule: G-20, G-36.
func TestObserveInfo(t *testing.T) {
	for _, tc := range []struct {
		name       string
		step       Step
		isAccepted bool
		role       replication.Role
		state      replication.FailoverState

		hasTimedOut, hasTarget, mayPromote bool
	}{
		{name: "pause unconfirmed", step: Pausing, role: replication.Master},
		{name: "paused", step: Pausing, isAccepted: true, role: replication.Master, hasTarget: true},
		{name: "FAILOVER unconfirmed", step: FailingOver, role: replication.Master, state: replication.NoFailover},
		{name: "FAILOVER waits", step: FailingOver, isAccepted: true, role: replication.Master, state: replication.WaitingForSync, mayPromote: true},
		{name: "FAILOVER timed out", step: FailingOver, isAccepted: true, role: replication.Master, state: replication.NoFailover, hasTimedOut: true, mayPromote: true},
		{name: "FAILOVER succeeded", step: FailingOver, isAccepted: true, role: replication.Replica, state: replication.NoFailover, mayPromote: true},
		{name: "not demoted yet", step: Demoting, isAccepted: true, role: replication.Master},
		{name: "demoted", step: Demoting, isAccepted: true, role: replication.Replica, hasTarget: true},
		{name: "promoting", step: Promoting, isAccepted: true, role: replication.Replica, mayPromote: true},
	} {
		p := Progress[uint64]{IsAccepted: true, Target: replication.Position{ReplID: "old"}}
		p.RecordRoleChange(tc.step)
		if tc.isAccepted {
			p.Accept(0)
		}
		assert.Equal(t, tc.hasTimedOut, p.ObserveInfo(tc.role, &replication.Info{ReplID: "a", Failover: tc.state}), tc.name)
		assert.Equal(t, tc.hasTarget, p.Target.Known(), tc.name)
		assert.Equal(t, tc.mayPromote, p.MayPromote(), tc.name)
	}
}

// Rule: G-24.
func TestPauseTimes(t *testing.T) {
	var p Progress[uint64]
	assert.Equal(t, quorum.DistantFuture, p.PauseRenewalDue(true))
	p.RecordPause(time.Second)
	p.Accept(1001 * ms)
	assert.Equal(t, 1500*ms, p.PauseRenewalDue(true))
	assert.Equal(t, quorum.DistantFuture, p.PauseRenewalDue(false))
	p.RecordRoleChange(FailingOver)
	p.Accept(1100 * ms)
	assert.Equal(t, 1031*ms, p.MinPauseEnd, "only the reply to CLIENT PAUSE sets it")
}

// Rule: G-38.
func TestBlocked(t *testing.T) {
	for _, tc := range []struct {
		name    string
		atPause int64
		ids     []string // nil = unlisted
		want    [][]string
		extra   time.Duration
	}{
		{"listed", 3, []string{"7", "9"}, [][]string{{"C", "KILL", "ID", "7"}, {"C", "KILL", "ID", "9"}}, 6 * ms},
		{"unlisted", 3, nil, [][]string{{"C", "KILL", "TYPE", "normal"}}, 100 * ms},
		{"unlisted, none blocked", 0, nil, nil, 0},
	} {
		p := Progress[uint64]{IsAccepted: true, Blocked: Blocked[uint64]{ListedOn: 1}}
		p.ObserveInfo(replication.Master, &replication.Info{ReplID: "a", BlockedClients: tc.atPause})
		p.ObserveInfo(replication.Master, &replication.Info{ReplID: "a", BlockedClients: 40})
		if tc.ids != nil {
			p.Blocked.DecideListed("C", tc.ids)
		} else {
			assert.Equal(t, tc.want != nil, p.Blocked.DecideUnlisted("C", 50), tc.name)
		}
		assert.True(t, p.Blocked.IsDecided && p.AwaitsReplica(), tc.name)
		assert.Equal(t, tc.want, p.Blocked.Disconnect, tc.name)
		assert.Equal(t, tc.extra, p.CatchUpLimit(0), tc.name)
	}
}

// Each case adds an obstacle that takes precedence over the previous ones.
//
// Rule: G-12.
func TestObstacle(t *testing.T) {
	r := Readiness{
		IsMasterUp: true, Role: replication.Master, Master: &replication.Info{Failover: replication.NoFailover, MasterOffset: maxLag},
		ProbeReply: expectedProbeError + " be greater than 0", Target: "r", HaveReplied: true,
	}
	for _, tc := range []struct {
		change func()
		want   refusal.Reason
	}{
		{func() {}, nil},
		{func() { r.MaxLag, r.Master.MasterOffset = 2*maxLag, maxLag+1 }, refusal.Lagging{Replica: "r", Bytes: maxLag + 1}},
		{func() { r.MaxLag, r.TargetOffset = 10, maxLag-10 }, refusal.Lagging{Replica: "r", Bytes: 11}},
		{func() { r.HaveReplied = false }, refusal.ProbeTimedOut},
		{func() { r.Target = "" }, refusal.NoOnlineReplica},
		{func() { r.Master.Failover = replication.WaitingForSync }, refusal.MasterIsFailingOver},
		{func() { r.ProbeReply = "NOPERM" }, refusal.ProbeRejected{Reply: "NOPERM"}},
		{func() { r.Master.Failover = replication.Untold }, refusal.NoFailoverCommand},
		{func() { r.Role = replication.Replica }, refusal.MasterIsReplica},
		{func() { r.IsMasterUp = false }, refusal.MasterDown},
		{func() { r.InTilt = true }, refusal.Tilt},
	} {
		tc.change()
		assert.Equal(t, tc.want, r.Obstacle())
	}
}

// Rule: G-12, G-17.
func TestProbeAndDefaultTimeout(t *testing.T) {
	assert.Equal(t, []string{"FAILOVER", "TIMEOUT", "0"}, Probe(true))
	assert.Equal(t, []string{"REPLCONF", "GETACK"}, Probe(false))
	for _, tc := range []struct {
		reply           string
		downAfter, want time.Duration
	}{
		{"ERR syntax error", 100 * ms, 200 * ms},
		{"ERR syntax error", time.Second, 500 * ms},
		{"", 30 * time.Second, time.Second},
		{"NOPERM no", time.Second, 2 * time.Second},
		{"ERR unknown command 'REPLCONF'", time.Second, 2 * time.Second},
	} {
		assert.Equal(t, tc.want, DefaultTimeout(tc.downAfter, RefusesAck(tc.reply)), tc)
	}
}

// Rule: G-27, G-28.
func TestCatchUp(t *testing.T) {
	w := CatchUp{Target: replication.Position{ReplID: "a", Offset: 100}}
	for _, tc := range []struct {
		now        time.Duration
		candidate  replication.Info
		progressAt time.Duration

		mustPoll, isReceiving bool
	}{
		{1 * ms, replication.Info{ReplID: "a", Offset: 50, LinkUp: true}, 0, true, true},
		{2 * ms, replication.Info{ReplID: "a", Offset: 50}, 0, false, false},
		{3 * ms, replication.Info{ReplID: "a", Offset: 51, LinkUp: true}, 3 * ms, true, true},
		{4 * ms, replication.Info{ReplID: "b", Offset: 99, LinkUp: true}, 3 * ms, false, false},
	} {
		w.RecordProgress(&tc.candidate, tc.now)
		assert.Equal(t, tc.progressAt, w.ProgressAt, tc.now)
		assert.Equal(t, tc.mustPoll, w.Continue(0, tc.now), tc.now)
		assert.Equal(t, tc.isReceiving, w.IsReceiving(&tc.candidate), tc.now)
	}
}

// Rule: G-35.
func TestStuckCommand(t *testing.T) {
	for _, tc := range []struct {
		state        replication.FailoverState
		isFromLeader bool
		want         time.Duration
	}{
		{replication.FailoverInProgress, true, 6 * time.Second},
		{replication.WaitingForSync, true, 8 * time.Second},
		{replication.WaitingForSync, false, 71 * time.Second},
	} {
		var c Command
		c.Observe(replication.NoFailover, 0)
		assert.False(t, c.IsRunning())
		c.Observe(tc.state, time.Second)
		c.Observe(tc.state, 2*time.Second)
		assert.True(t, c.IsRunning())
		assert.Equal(t, tc.want, c.StuckAt(tc.isFromLeader, 3*time.Second), tc)
	}
}

// Rule: SY-25.
func TestDiskSchedule(t *testing.T) {
	var s DiskSchedule
	assert.False(t, s.AwaitTurn(time.Second, 0))
	s.SkipTurn(999 * ms)
	assert.True(t, s.AwaitTurn(time.Second, time.Second), "only a turn that is due is skipped")
	s.SkipTurn(time.Second)
	assert.False(t, s.AwaitTurn(time.Second, time.Second))

	s.RecordPreparation(0)
	assert.Equal(t, 5*time.Second, s.nextAt)
	for _, seconds := range []time.Duration{10, 20, 40, 80, 160, 320, 320} {
		s.RecordElection(0)
		assert.Equal(t, seconds*time.Second, s.nextAt)
	}
}
