package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/attempt"
)

// withReplica returns a rig whose master and replicas have replied to INFO. The master lists only the last replica.
func withReplica(t *testing.T) *rig {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 2, 2))
	r.step(Tick{}) // it dials
	m := r.c.byName["mm"]
	r.up(&m.instance, "role:master\r\nmaster_failover_state:no-failover\r\nmaster_repl_offset:9\r\nslave0:ip=10.0.0.2,port=7001,state=online,offset=9,lag=0\r\n")
	for _, x := range m.replicas {
		r.up(&x.instance, "role:slave\r\nmaster_host:10.0.0.1\r\nmaster_port:6379\r\nmaster_link_status:up\r\nslave_repl_offset:9\r\nslave_priority:100\r\n")
	}
	for _, p := range m.peers {
		r.step(LinkUp{Link: p.link.cmd.id, Local: "10.0.0.9"})
	}
	return r
}

// up connects i and replies to its PING and INFO.
func (r *rig) up(i *instance, info string) {
	r.step(LinkUp{Link: i.link.cmd.id, Local: "10.0.0.9"})
	r.step(Answer{Tag: makeTag(i.link.cmd.id, pingNumber), Value: resp.Status("PONG")})
	r.tell(i, info)
}

// tell replies to the pending INFO request of i.
func (r *rig) tell(i *instance, info string) []Effect {
	for _, p := range i.link.cmd.pending.All() {
		if p.kind == sendInfo {
			return r.step(Answer{Tag: p.tag, Value: resp.Str(info)})
		}
	}
	require.Fail(r.t, "no INFO was asked for", i.name)
	return nil
}

// A refused SENTINEL FAILOVER changes nothing.
//
// Rule: G-10, G-11, I-26.
func TestFailoverOptions(t *testing.T) {
	r := withReplica(t)
	m := r.c.byName["mm"]
	for _, tc := range []struct {
		words []string
		want  string
	}{
		{[]string{"NOW"}, "-ERR Unknown failover option specified"},
		{[]string{"COORDINATED", "coordinated"}, "-ERR Unknown failover option specified"},
		{[]string{"DRYRUN", "DRYRUN"}, "-ERR Unknown failover option specified"},
		{[]string{"TO", "10.0.0.2"}, "-ERR Unknown failover option specified"},
		{[]string{"TO", "10.0.0.2", "7001", "TO", "10.0.0.2", "7001"}, "-ERR Unknown failover option specified"},
		{[]string{"TIMEOUT", "1000"}, "-ERR Unknown failover option specified"},
		{[]string{"COORDINATED", "TIMEOUT"}, "-ERR Unknown failover option specified"},
		{[]string{"TO", "10.0.0.2", "0"}, "-ERR Invalid port number."},
		{[]string{"TO", "10.0.0.2", "65536", "COORDINATED", "TIMEOUT", "1"}, "-ERR Invalid port number."},
		{[]string{"TO", "10.0.0.2", "x"}, "-ERR Invalid port number."},
		{[]string{"COORDINATED", "TIMEOUT", "99"}, "-ERR Invalid argument '99' for SENTINEL FAILOVER 'TIMEOUT'"},
		{[]string{"TIMEOUT", "60001", "COORDINATED"}, "-ERR Invalid argument '60001' for SENTINEL FAILOVER 'TIMEOUT'"},
		{[]string{"TIMEOUT", "1e3", "COORDINATED"}, "-ERR Invalid argument '1e3' for SENTINEL FAILOVER 'TIMEOUT'"},
		{[]string{"TO", "10.0.0.7", "7001"}, "-NOGOODSLAVE 10.0.0.7:7001 is not a replica of this master"},
		{[]string{"TO", "no such host", "7001"}, "-NOGOODSLAVE no such host:7001 is not a replica of this master"},
	} {
		epoch := r.c.epoch
		require.Equal(t, tc.want, r.line(append([]string{"sentinel", "failover", "mm"}, tc.words...)...), "%q", tc.words)
		require.True(t, m.failover.state == stateNone && r.c.epoch == epoch && len(r.c.preparations) == 0, "%q has changed something", tc.words)
	}
	m.replicas[1].info.Priority = 0
	require.Equal(t, "-NOGOODSLAVE 10.0.0.2:7001 cannot be promoted: priority 0", r.line("sentinel", "failover", "mm", "to", "10.0.0.2", "7001"))
	m.peers[0].sdown, m.peers[1].sdown = true, true
	m.peers[0].link.sdownUsers, m.peers[1].link.sdownUsers = 1, 1
	require.Contains(t, r.line("sentinel", "failover", "mm", "coordinated"), "-NOQUORUM 1 usable Sentinels. ")
}

// The replies of the master and the replicas decide whether a coordinated failover starts.
//
// Rule: G-12, G-13.
func TestCoordinatedIsPrepared(t *testing.T) {
	const refused = "ERR FAILOVER timeout must be greater than 0"
	info := func(more string) string {
		return "role:master\r\nmaster_repl_offset:9\r\nslave0:ip=10.0.0.2,port=7001,state=online,offset=9,lag=0\r\n" + more
	}
	for _, tc := range []struct{ name, info, probe, want string }{
		{"all is well", info("master_failover_state:no-failover\r\n"), refused, "+OK"},
		{"a server without the command", info(""), refused, "the master does not support the FAILOVER command"},
		{"a replica", "role:slave\r\nmaster_host:10.0.0.7\r\nmaster_port:1\r\n", refused, "the master is a replica"},
		{"no right", info("master_failover_state:no-failover\r\n"), "NOPERM this user has no permissions to run the 'failover' command", "the master replied NOPERM this user has no permissions to run the 'failover' command"},
		{"one of its own", info("master_failover_state:waiting-for-sync\r\n"), refused, "a FAILOVER command is already in progress on the master"},
		{"no replica that is streamed to", "role:master\r\nmaster_failover_state:no-failover\r\nslave0:ip=10.0.0.2,port=7001,state=wait_bgsave\r\n", refused, "the master lists no eligible replica as online"},
		{"far behind", info("master_failover_state:no-failover\r\nmaster_repl_offset:2000009\r\n"), refused, "10.0.0.2:7001 is 2000000 bytes behind"},
		{"silence", "", "", "the master or the replica did not reply within 500 ms"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := withReplica(t)
			m := r.c.byName["mm"]
			r.advance(time.Millisecond)
			require.Empty(t, told(r.do("sentinel", "failover", "mm", "COORDINATED")), "it asks first")
			var es []Effect
			answer := func(i *instance, info, probe string) {
				for _, p := range append([]pending(nil), i.link.cmd.pending.All()...) {
					switch p.kind {
					case sendProbe:
						es = append(es, r.step(Answer{Tag: p.tag, Value: resp.Err(probe)})...)
					case sendInfo:
						es = append(es, r.step(Answer{Tag: p.tag, Value: resp.Str(info)})...)
					}
				}
			}
			for _, x := range m.replicas {
				answer(&x.instance, x.infoText, "ERR syntax error")
			}
			if tc.info != "" {
				answer(&m.instance, tc.info, tc.probe)
			}
			es = append(es, r.wait(600*time.Millisecond)...)
			want := tc.want
			if want != "+OK" {
				want = "-ERR Coordinated failover is not possible: " + want
			}
			require.Contains(t, told(es), "reply "+want+map[bool]string{true: " *"}[want == "+OK"])
			require.Equal(t, want == "+OK", m.failover.state != stateNone)
			require.Empty(t, r.c.preparations)
		})
	}
}

// A request fails if its master is removed during the preparation.
//
// Rule: G-12, K-2.0.
func TestPreparedFailoverOfARemovedMaster(t *testing.T) {
	r := withReplica(t)
	r.do("sentinel", "failover", "mm", "COORDINATED")
	r.do("sentinel", "remove", "mm")
	require.Contains(t, told(r.wait(time.Second)), "reply -ERR No such master with that name *")
}

// An operator may make a replica of priority 0 the master.
//
// Rule: G-30, B-711.
func TestSuccessorOfPriority0(t *testing.T) {
	r := withReplica(t)
	m := r.c.byName["mm"]
	x := m.replicas[0]
	x.info.Priority, x.role = 0, replication.Master
	m.failover = failover{state: stateSelectSlave, kind: attempt.Adoption, epoch: 1, forced: true}
	require.NotPanics(t, func() { r.c.selectForPromotion(m, x) })
	m.failover, x.promoted = failover{state: stateSelectSlave, epoch: 1}, false
	x.role = replication.Replica
	require.Panics(t, func() { r.c.selectForPromotion(m, x) })
}
