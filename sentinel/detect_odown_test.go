package sentinel

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/promotion"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
)

// quorumOf3 is a rig with a master that is down, one replica and two peers,
// all connected.
func quorumOf3(t *testing.T) *wires {
	t.Helper()
	w := newWires(t, down(around(watched("mm", "10.0.0.1", 6379, 2), 1, 2), time.Second))
	w.pass(tickPeriod)
	for _, port := range []int{6379, 7000} {
		w.up(port, false)
		w.up(port, true)
		w.pong(port)
	}
	for _, port := range []int{26379, 26380} {
		w.up(port, false)
		w.pong(port)
		w.reply(port, "INFO", resp.Str("gosentinel_version:0.1.0\r\n"))
	}
	return w
}

// loseMaster makes the master unresponsive until it is SDOWN, and returns what is sent in that step.
func (w *wires) loseMaster() []string {
	m := w.c.masters[0]
	for !m.sdown {
		w.pong(7000)
		for _, p := range m.peers {
			w.pong(p.addr.Port)
		}
		if cmds := w.pass(10 * time.Millisecond); m.sdown {
			return cmds
		}
	}
	return nil
}

func answer(down int64, leader string, epoch int64) resp.Value {
	return resp.List(resp.Int(down), resp.Str(leader), resp.Int(epoch))
}

func asks(cmds []string) (n int) {
	for _, c := range cmds {
		if strings.HasPrefix(c, "SENTINEL is-master-down-by-addr") {
			n++
		}
	}
	return n
}

// On SDOWN, all peers and replicas are queried immediately. Rule: E-1, B-321, W-6.
func TestSDownQueriesPeersImmediately(t *testing.T) {
	w := quorumOf3(t)
	w.reply(7000, "INFO", resp.Str("role:slave\r\nmaster_host:10.0.0.1\r\nmaster_port:6379\r\nmaster_link_status:up\r\n"))
	cmds := w.loseMaster()
	require.Contains(t, cmds, "SENTINEL is-master-down-by-addr 10.0.0.1 6379 0 *")
	require.Equal(t, 2, asks(cmds))
	require.Contains(t, cmds, "INFO")
}

// A peer that disagrees is queried again after 100, 200, 400 and 800 ms, then every second. At most one query is in
// flight. Rule: E-1.
func TestOpinionQueriesBackOff(t *testing.T) {
	w := quorumOf3(t)
	w.loseMaster()
	p := w.c.masters[0].peers[0]
	require.Equal(t, 1, p.opinion.QueriesInFlight)
	w.pass(90 * time.Millisecond)
	require.Equal(t, 1, p.opinion.QueriesInFlight, "one is on its way")
	for _, gap := range []time.Duration{100, 200, 400, 800, 1000, 1000} {
		sent := p.opinion.QueriedAt
		w.pong(26379)
		w.reply(26379, "SENTINEL", answer(0, "*", 0))
		for p.opinion.QueriedAt == sent {
			w.pass(time.Millisecond)
		}
		require.InDelta(t, float64(gap*time.Millisecond), float64(p.opinion.QueriedAt-sent), float64(2*time.Millisecond))
	}
}

// Only (integer, bulk, integer) is a valid reply. Rule: B-322, B-332.
func TestOnlyValidOpinionsCount(t *testing.T) {
	w := quorumOf3(t)
	w.loseMaster()
	p := w.c.masters[0].peers[0]
	for _, v := range []resp.Value{
		resp.Err("ERR x"), resp.List(), resp.List(resp.Int(1), resp.Str("*")), {Kind: resp.NullArray},
		resp.List(resp.Int(1), resp.Int(1), resp.Int(1)), resp.List(resp.Str("1"), resp.Str("*"), resp.Int(0)),
		resp.List(resp.Int(1), resp.Str("*"), resp.Int(-1)), resp.List(resp.Int(1), resp.Value{}, resp.Int(0)),
	} {
		w.pong(26379)
		w.reply(26379, "SENTINEL", v)
		require.False(t, p.reportsDown(w.c), "%v", v)
		require.Empty(t, p.opinion.Leader)
		for p.opinion.QueriesInFlight == 0 {
			w.pong(26379)
			w.pass(20 * time.Millisecond)
		}
	}
	w.reply(26379, "SENTINEL", answer(1, "*", 0))
	require.True(t, p.reportsDown(w.c))
}

// An opinion expires after five query periods. -odown aborts nothing.
//
// Rule: B-320, B-323, B-324.
func TestOpinionsExpire(t *testing.T) {
	w := quorumOf3(t)
	w.c.masters[0].discovery.Since = never
	w.loseMaster()
	m := w.c.masters[0]
	w.reply(26379, "SENTINEL", answer(1, "*", 0))
	require.True(t, m.odown)
	require.Equal(t, stateWaitStart, m.failover.state)
	w.pass(5 * time.Second)
	require.True(t, m.odown)
	w.pass(2)
	require.False(t, m.odown)
	require.Equal(t, stateWaitStart, m.failover.state)
}

// A query from a peer that has not reported the master down prompts an immediate query in return.
//
// Rule: E-2.
func TestPeerQueryPromptsAQueryInReturn(t *testing.T) {
	w := quorumOf3(t)
	w.loseMaster()
	p := w.c.masters[0].peers[0]
	w.reply(26379, "SENTINEL", answer(0, "*", 0))
	require.Zero(t, p.opinion.QueriesInFlight)
	in := request(99, "SENTINEL", "is-master-down-by-addr", "10.0.0.1", "6379", "0", "*")
	in.Client = "sentinel-" + p.runID[:8] + "-cmd"
	require.Equal(t, 1, asks(w.take(w.step(in))))
	in.ID++
	in.Client = "client"
	require.Zero(t, asks(w.take(w.step(in))), "an unknown client is not queried in return")
}

// A peer whose link comes up receives a hello and, if the master is down, a query.
//
// Rule: E-3.
func TestNewPeerLinkIsUsedImmediately(t *testing.T) {
	w := quorumOf3(t)
	w.loseMaster()
	w.pass(time.Second)
	w.down(26379, false, false)
	for w.to(26379, false) == 0 {
		w.pass(10 * time.Millisecond)
	}
	cmds := w.up(26379, false)
	require.Equal(t, 1, asks(cmds))
	require.Contains(t, cmds, "PUBLISH __sentinel__:hello 10.9.9.9,0,"+testID+",0,mm,10.0.0.1,6379,0")
}

// A peer that knows the master by another address is queried about that address. Its vote counts, but its opinion does
// not. Rule: E-4, B-1203.
func TestQueryUsesTheAddressThatThePeerKnows(t *testing.T) {
	w := quorumOf3(t)
	w.c.masters[0].discovery.Since = never
	m := w.c.masters[0]
	p := m.peers[0]
	w.c.receiveHello(fmt.Appendf(nil, "10.0.0.3,26379,%s,0,mm,10.0.0.77,6379,0", p.runID), nil, false)
	cmds := w.loseMaster()
	require.Contains(t, cmds, "SENTINEL is-master-down-by-addr 10.0.0.77 6379 0 *")
	require.Contains(t, cmds, "SENTINEL is-master-down-by-addr 10.0.0.1 6379 0 *")
	w.reply(26379, "SENTINEL", answer(1, "*", 0))
	require.False(t, m.odown, "it speaks of another instance")
	w.reply(26380, "SENTINEL", answer(1, "*", 0))
	require.True(t, m.odown)
	require.Equal(t, stateWaitStart, m.failover.state)
	w.c.durableSeq = w.c.seq
	w.reply(26379, "SENTINEL", answer(0, testID, 1))
	require.Equal(t, stateSelectSlave, m.failover.state, "its vote completes the majority")
}

// An opinion of the old address does not apply to the new one, even if the query has the same timestamp as the switch.
// An opinion of the new address counts.
//
// Rule: S-4, B-322.
func TestAnOpinionIsOfTheAddressAskedAbout(t *testing.T) {
	w := quorumOf3(t)
	m := w.c.masters[0]
	p, other := m.peers[0], m.peers[1]
	w.loseMaster()
	w.reply(26379, "SENTINEL", answer(0, "*", 0))
	in := request(99, "SENTINEL", "is-master-down-by-addr", "10.0.0.1", "6379", "0", "*")
	in.Client = "sentinel-" + p.runID[:8] + "-cmd"
	require.Equal(t, 1, asks(w.take(w.step(in))))
	was := m.addr
	w.c.receiveHello(fmt.Appendf(nil, "10.0.0.4,26380,%s,1,mm,%s,7000,1", other.runID, m.replicas[0].addr.IP), nil, false)
	require.NotEqual(t, was, m.addr)
	require.Equal(t, p.opinion.QueriedAt, never)
	require.Equal(t, w.c.now.Mono, m.switched.at)
	w.reply(26379, "SENTINEL", answer(1, "*", 0))
	require.False(t, p.reportsDown(w.c), "it spoke of the old address")

	w.c.receiveHello(fmt.Appendf(nil, "10.0.0.3,26379,%s,1,mm,%s,7000,1", p.runID, m.addr.IP), nil, false)
	w.c.queryPeer(m, p)
	require.Equal(t, 1, asks(w.take(w.c.finishStep())))
	w.reply(26379, "SENTINEL", answer(1, "*", 0))
	require.True(t, p.reportsDown(w.c))
}

// A leader promotes only while its own vote is for itself, and in an epoch above its config epoch. Rule: E-34, E-42,
// E-60.
func TestLeadershipIsCheckedAgain(t *testing.T) {
	lead := func() (*wires, *master) {
		w := quorumOf3(t)
		m := w.c.masters[0]
		m.discovery.Since = never
		w.loseMaster()
		w.reply(26379, "SENTINEL", answer(1, "*", 0))
		w.c.durableSeq = w.c.seq
		w.reply(26379, "SENTINEL", answer(1, testID, 1))
		require.Equal(t, stateSelectSlave, m.failover.state)
		return w, m
	}
	w, m := lead()
	require.Equal(t, promotion.Held, w.c.checkLeadership(m))
	m.ballot.CastSelf(w.now.Mono, 2, "another")
	require.Equal(t, promotion.Superseded, w.c.checkLeadership(m))

	w, m = lead()
	m.configEpoch = 1
	require.Equal(t, promotion.Superseded, w.c.checkLeadership(m))

	w, m = lead()
	for _, p := range m.peers {
		p.voteReply.SentAt = w.now.Mono - time.Second
	}
	require.Equal(t, promotion.Unproven, w.c.checkLeadership(m), "no vote is fresh: they must be requested again first")
}

// A Sentinel starts no election while it cannot receive the requests of a better-ranked peer, nor before its slot
// afterwards. The wait is bounded by the length of a lock.
//
// Rule: E-10, L-6.
func TestStartWaitsForWhatIsNotHeard(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 1))
	r.wait(time.Second)
	m := r.c.byName["mm"]
	p := m.peers[0]
	p.link.isGosentinel, p.link.cmd.state = true, connUp
	r.c.markFailed(m, r.c.self()) // so that it goes first
	m.sdown, m.odown, m.odownSince = true, true, r.now.Mono
	behind := time.Duration(1+r.c.schedule(m).Penalty) * r.c.slot(m)
	since := r.now.Mono
	start := func() time.Duration { return r.c.planElection(m) - since - behind }
	require.Zero(t, start())
	p.link.voteReplyGate = r.c.durableSeq + 1
	r.c.voteReplyGates = append(r.c.voteReplyGates, p.link)
	require.Equal(t, m.timing(r.c).Limit(), start())
	r.c.openVoteReplyGates()
	require.True(t, m.election.awaitsVoteRequests, "nothing has settled")
	r.c.durableSeq++
	r.c.openVoteReplyGates()
	p.link.voteReplyGateOpened = since + 300*time.Millisecond
	require.Equal(t, 300*time.Millisecond, start())
	require.False(t, m.election.awaitsVoteRequests)
	require.True(t, m.node.queued, "looked at again")
	p.link.voteReplyGateOpened = since + time.Hour
	require.Equal(t, m.timing(r.c).Limit(), start())
}

// opinion is a peer's reply to IS-MASTER-DOWN-BY-ADDR, which may be malformed.
func opinion(down int64, leader string, epoch quorum.Epoch) resp.Value {
	return resp.List(resp.Int(down), resp.Str(leader), resp.Int(epoch.Wire()))
}
