package sentinel

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/peermsg"
	"gosentinel/sentinel/status"
)

// The command gives the text of a recording's replay, or JSON, and both say the
// same.
//
// Rule: K-2.19, O-2, O-34, O-35, O-43.
func TestExplainCommand(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 2))
	r.wait(time.Second)
	var b bytes.Buffer
	require.NoError(t, r.c.Explain(&b, "mm"))
	require.Equal(t, b.String(), r.ask("SENTINEL", "EXPLAIN", "mm").Str)
	var x status.Explanation
	require.NoError(t, json.Unmarshal([]byte(r.ask("SENTINEL", "EXPLAIN", "mm", "json").Str), &x))
	require.Equal(t, b.String(), x.Text())
	require.Equal(t, "-ERR syntax error", r.line("SENTINEL", "EXPLAIN", "mm", "x"))
	require.Equal(t, "-ERR syntax error", r.line("SENTINEL", "EXPLAIN", "mm", "JSON", "x"))
	require.Equal(t, "-ERR No such master with that name", r.line("SENTINEL", "EXPLAIN", "none"))
	require.Equal(t, []string{"mm"}, r.c.Masters())
	require.ErrorContains(t, r.c.Explain(&bytes.Buffer{}, "none"), `no such master: "none"`)
}

// A peer that has never replied may be gosentinel, so it is not labelled as Redis Sentinel.
//
// Rule: E-5, O-30.
func TestExplainNamesRedisSentinels(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 2))
	m := r.c.byName["mm"]
	text := func() string { x, _ := r.c.Explanation("mm"); return x.Text() }
	require.Contains(t, text(), "10.0.0.3:26379 (bbbbbbbb) is not connected")
	m.peers[0].link.identity.Proof = peermsg.ProofConfirmed
	require.Contains(t, text(), "10.0.0.3:26379 (bbbbbbbb, Redis or Valkey Sentinel) is not connected")
}

// Each state has its verdict, and explaining changes no state.
//
// Rule: O-7, O-31, O-32.
func TestVerdicts(t *testing.T) {
	for _, tc := range []struct {
		verdict  status.Verdict
		sentence string
		state    func(c *Core, m *master)
	}{
		{status.VerdictNotReady, "up; not ready to fail over: no replica can be promoted: 10.0.0.2:7000: disconnected", func(*Core, *master) {}},
		{status.VerdictNotReady, "up; not ready to fail over: no replica can be promoted: no replicas are known", func(_ *Core, m *master) { m.replicas = nil }},
		{status.VerdictNotReady, "up; not ready to fail over: in maintenance for another 60 s (not effective: 2 of 3 Sentinels have not acknowledged it and can fail over)", func(c *Core, m *master) { m.maintenanceUntil = c.now.Mono + time.Minute }},
		{status.VerdictNotReady, "up; not ready to fail over: a configuration file write has stalled", func(c *Core, _ *master) { c.disk.Blocking = true }},
		{status.VerdictNotReady, "up; not ready to fail over: 1 of 3 Sentinels usable, 2 needed", func(_ *Core, m *master) { m.peers[0].sdown, m.peers[1].sdown = true, true }},
		{status.VerdictTilt, "TILT for 0.0 ms of 30 s: failure detection and failover are suspended", func(c *Core, _ *master) { c.tilt, c.tiltAt = true, c.now.Mono }},
		{status.VerdictSuspected, "SDOWN for 3.00 s; reported down by 1 of 3 Sentinels, quorum is 2", seenDown},
		{status.VerdictMaintenance, "ODOWN for 2.00 s; in maintenance for another 60 s (not effective: 2 of 3 Sentinels have not acknowledged it and can fail over)", func(c *Core, m *master) { odown(c, m); m.maintenanceUntil = c.now.Mono + time.Minute }},
		{status.VerdictHeld, "ODOWN for 2.00 s; failover blocked: failover-limit reached (1 failover within 60 s); run `SENTINEL ACK mm` to resume", func(c *Core, m *master) {
			odown(c, m)
			m.options.FailoverLimit, m.switches = conf.FailoverLimit{Most: 1, Within: time.Minute}, []time.Duration{c.now.Mono}
		}},
		{status.VerdictNoMajority, "ODOWN for 2.00 s; 1 of 3 Sentinels usable, 2 needed", func(c *Core, m *master) { odown(c, m); m.peers[0].sdown, m.peers[1].sdown = true, true }},
		{status.VerdictYielded, "ODOWN for 2.00 s; voted for 10.0.0.3:26379 in epoch 7, vote lock expires in 2.00 s", func(c *Core, m *master) {
			odown(c, m)
			m.ballot.Answer(c.now.Mono, quorum.Ask{Epoch: 7, Candidate: quorum.RunID(peerID(0)), Known: true}, c.voteStanding(m))
			m.ballot.Written(c.now.Mono, 7)
		}},
		{status.VerdictNoReplica, "ODOWN for 2.00 s; no replica can be promoted: 10.0.0.2:7000: disconnected", odown},
		{status.VerdictDiscovering, "ODOWN for 2.00 s; this Sentinel has just started and can start an election in 5.00 s", func(c *Core, m *master) {
			good(c, m)
			c.votingSuspended.Until = c.now.Mono + 5*time.Second
		}},
		{status.VerdictPaused, "ODOWN for 2.00 s; the last attempt failed; retrying in 4.00 s", func(c *Core, m *master) {
			good(c, m)
			m.election.Attempts, m.election.PauseUntil = 1, c.now.Mono+4*time.Second
		}},
		{status.VerdictWaitingTurn, "ODOWN for 2.00 s; this Sentinel starts an election in 50 ms, delayed by 0 ranks", func(c *Core, m *master) {
			good(c, m)
			m.election.startAt = c.now.Mono + 50*time.Millisecond
		}},
		{status.VerdictVoting, "requesting votes in epoch 9: 1 of 3, 2 needed", func(_ *Core, m *master) { m.failover = failover{state: stateWaitStart, epoch: 9} }},
		{status.VerdictPromoting, "selecting a replica in epoch 9", func(_ *Core, m *master) { m.failover = failover{state: stateSelectSlave, epoch: 9} }},
		{status.VerdictPromoting, "promoting 10.0.0.2:7000 in epoch 9", func(_ *Core, m *master) {
			m.failover = failover{state: stateWaitPromotion, epoch: 9, promoted: m.replicas[0]}
		}},
		{status.VerdictReconfiguring, "10.0.0.2:7000 has been the master for 0.0 ms; 0 of 1 replica reconfigured", func(c *Core, m *master) {
			m.failover = failover{state: stateReconfSlaves, epoch: 9, promoted: m.replicas[0]}
			m.lastPromotion.at = c.now.Mono
		}},
		{status.VerdictDisputed, "Sentinels announce different masters for config epoch 0", func(c *Core, m *master) {
			m.disputedSince, m.peers[0].disputeAt = c.now.Mono, c.now.Mono
		}},
	} {
		r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 2))
		r.wait(time.Second)
		m := r.c.byName["mm"]
		markServersReached(r.c)
		tc.state(r.c, m)
		var before, after bytes.Buffer
		require.NoError(t, r.c.Dump(&before))
		x, ok := r.c.Explanation("mm")
		require.NoError(t, r.c.Dump(&after))
		require.Equal(t, before.String(), after.String())
		require.True(t, ok)
		require.Equal(t, tc.verdict, x.Verdict, x.Sentence)
		require.Equal(t, tc.sentence, x.Sentence)
		require.False(t, x.Ready)
		text := x.Text()
		require.True(t, strings.HasPrefix(text, "mm: "+tc.sentence+"\n  . master 10.0.0."), text)
	}
}

func seenDown(c *Core, m *master) { m.sdown, m.sdownSince = true, c.now.Mono-3*time.Second }

func odown(c *Core, m *master) {
	seenDown(c, m)
	m.odown, m.odownSince = true, c.now.Mono-2*time.Second
}

// good is odown, with a replica whose INFO is still awaited.
func good(c *Core, m *master) {
	odown(c, m)
	m.replicas[0].link.cmd.state = connUp
}

// Each hold on an election is reported with its rule and its remaining time.
//
// Rule: E-11, E-16, E-45, E-58, O-30.
func TestExplainHolds(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 2))
	r.wait(40 * time.Second)
	r.ask("SENTINEL", "is-master-down-by-addr", "10.0.0.1", "6379", "3", peerID(1))
	r.step(Persisted{Seq: r.c.seq})
	m := r.c.byName["mm"]
	m.odown, m.election.startAt = true, farAway
	m.election.HasNoProspect, r.c.votingSuspended.Until = true, r.now.Mono+3*time.Second
	m.election.LastAttempt, m.election.Hurried = r.now.Mono, 3
	x, _ := r.c.Explanation("mm")
	text := x.Text()
	for _, want := range []string{
		"this Sentinel last voted in epoch 3, for 10.0.0.3:26380",
		"- the vote lock expires in 2.00 s",
		"this Sentinel starts an election when it is no longer blocked",
		"- blocked for 2.00 s: this Sentinel voted for 10.0.0.3:26380",
		"no replica can be promoted, and another Sentinel has just tried",
		"minimum interval between attempts",
		"- blocked for 3.00 s: the configuration file could not be written at startup",
	} {
		require.Contains(t, text, want)
	}
	m.odown = false
}
