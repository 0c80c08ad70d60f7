package failovertext

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/sentinel/internal/refusal"
)

func TestDryRun(t *testing.T) {
	const votes = "votes: 0 usable of 0, 0 needed"
	for want, d := range map[string]DryRun{
		"yes|target: a|risk: it lags|a: would be promoted|b: eligible|c: down|votes: 3 usable of 5, 4 needed|min-replicas: on": {
			Target: "a", Risk: "it lags", Replicas: []Replica{{"a", true, "lags"}, {"b", false, ""}, {"c", false, "down"}},
			Usable: 3, Voters: 5, Needed: 4, HasMinReplicas: true,
		},
		"no|reason: INPROG Failover already in progress|target: none|" + votes + "|min-replicas: off": {Refusal: refusal.InProgress},
		"no|target: none|" + votes + "|master: TILT|pause: 5 ms and a few round trips|min-replicas: off": {
			Obstacle: refusal.Tilt, IsCoordinated: true, Pause: 5 * time.Millisecond,
		},
		"yes|target: a|" + votes + "|master: ready|pause: up to 1100 ms, because REPLCONF is not permitted on a|min-replicas: off": {
			Target: "a", IsCoordinated: true, SlowTarget: "a",
		},
	} {
		assert.Equal(t, want, strings.Join(d.Lines(), "|"))
	}
}

func TestWait(t *testing.T) {
	const text = "the append-only file is still being written on r"
	reason := bestcopy.Reason{Cause: bestcopy.WritingFile, Server: "r"}
	failing := Master{Name: "m", Error: "NOAUTH", IsErrorReply: true}
	for _, tc := range []struct {
		decision bestcopy.Decision
		master   Master
		want     string
	}{
		{bestcopy.Decision{Action: bestcopy.Promote, Reason: reason}, Master{}, ""},
		{bestcopy.Decision{Action: bestcopy.Wait, Reason: reason, Deadline: bestcopy.Forever}, failing, text},
		{bestcopy.Decision{Action: bestcopy.Wait, Reason: reason, Deadline: time.Minute}, Master{}, text + ", which is promoted in 59 s"},
		{bestcopy.Decision{Action: bestcopy.Wait, Reason: reason, Deadline: time.Minute}, failing,
			text + ", which is promoted in 59 s unless you correct the master's error (NOAUTH)"},
	} {
		assert.Equal(t, tc.want, Wait(&tc.decision, tc.master, time.Second))
	}
	awaited := bestcopy.Decision{Action: bestcopy.Wait, Reason: reason, AwaitsMaster: true, MasterReplies: true, NeedsForce: true}
	assert.Regexp(t, `^`+text+`\. Correct its error \(NOAUTH\), or accept .*failover m --force`, Wait(&awaited, failing, 0))
}

func TestFailback(t *testing.T) {
	for want, f := range map[string]Failback{
		"failback to a is due now": {Target: "a"},
		"failback to a in 30 s, if it stays in sync; earlier failbacks have extended the wait": {Target: "a", Wait: 30 * time.Second, Attempts: 1},
		"no failback to a, because a coordinated failover is not possible: TILT":               {Target: "a", Refusal: "TILT"},
	} {
		assert.Equal(t, want, f.String())
	}
}

func TestQuorumReply(t *testing.T) {
	const (
		noQuorum   = "Not enough available Sentinels to reach the specified quorum for this master"
		noMajority = "Not enough available Sentinels to reach the majority and authorize a failover"
	)
	assert.Equal(t, "OK 2 usable Sentinels. Quorum and failover authorization can be reached", QuorumReply(2, 2, 3).Str)
	assert.Equal(t, "NOQUORUM 2 usable Sentinels. "+noQuorum, QuorumReply(2, 3, 3).Str)
	assert.Equal(t, "NOQUORUM 1 usable Sentinels. "+noQuorum+". "+noMajority, QuorumReply(1, 2, 3).Str)
}

func TestNoFailbackTarget(t *testing.T) {
	for want, n := range map[string]NoFailbackTarget{
		"because no server ranks above":            {},
		"replica-priority is unknown":              {IsPriorityUnknown: true, Replica: "a", OutranksBy: "zone"},
		"because a ranks above the master by zone": {Replica: "a", OutranksBy: "zone"},
	} {
		assert.Contains(t, n.String(), want)
	}
}
