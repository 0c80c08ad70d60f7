package sentinel

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/internal/forwarding"
)

// Rule: G-60.
func TestForgetReplica(t *testing.T) {
	r := withReplica(t)
	m := r.c.byName["mm"]
	for _, tc := range []struct {
		words []string
		want  string
	}{
		{[]string{"nosuch", "REPLICA", "10.0.0.2", "7000"}, "-ERR No such master with that name"},
		{[]string{"mm", "REPLICA", "10.0.0.2"}, "-ERR syntax error"},
		{[]string{"mm", "SLAVE", "10.0.0.2", "7000"}, "-ERR syntax error"},
		{[]string{"mm", "FORCE", "LOCAL"}, "-ERR syntax error"},
		{[]string{"mm", "SENTINEL", "FORCE"}, "-ERR syntax error"},
		{[]string{"mm", "REPLICA", "10.0.0.2", "x"}, "-ERR No such replica"},
		{[]string{"mm", "REPLICA", "10.0.0.2", "99999999999"}, "-ERR No such replica"},
		{[]string{"mm", "replica", "10.0.0.9", "7000"}, "-ERR No such replica"},
		{[]string{"mm", "REPLICA", "10.0.0.2", "7001"}, "-ERR 10.0.0.2:7001 is still a replica of the master. Stop it or point it to another master first"},
	} {
		require.Equal(t, tc.want, r.line(append([]string{"sentinel", "forget"}, tc.words...)...), "%q", tc.words)
	}
	require.Len(t, m.replicas, 2)
	m.failover.state = stateWaitStart
	r.c.forgetCommand(request(9, "sentinel", "forget", "mm", "replica", "10.0.0.2", "7000"))
	require.Equal(t, "-INPROG Failover already in progress", wire(r.c.finishStep()[0].Action.(Respond).Value))
	m.failover.state = stateNone
	r.do("sentinel", "forget", "mm", "replica", "10.0.0.2", "7000")
	require.Contains(t, strings.Join(told(r.wait(forwarding.AckTimeout)), "\n"),
		"reply -ERR Applied on this Sentinel but not acknowledged by Sentinel bbbbbbbb at 10.0.0.3:26379: it has not replied")
	require.Len(t, m.replicas, 1)
	st, _ := r.c.Durable()
	require.Len(t, st.Masters[0].Replicas, 1, "the file forgets it too")
}

// Rule: G-61, K-2.21.
func TestForgetSentinel(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 0, 4))
	m := r.c.byName["mm"]
	require.Equal(t, "-ERR No such Sentinel", r.line("sentinel", "forget", "*", "sentinel", testID))
	require.Equal(t, "-ERR Sentinel "+peerID(0)+" is still running. Stop it first", r.line("sentinel", "forget", "mm", "sentinel", peerID(0), "force"))
	r.wait(31 * time.Second) // no peer sends a hello
	require.Equal(t, "-NOQUORUM 1 of 5 Sentinels usable, but SENTINEL FORGET needs a majority. Add FORCE to continue anyway", r.line("sentinel", "forget", "mm", "sentinel", peerID(0)))
	require.Equal(t, 5, m.voters())
	require.Equal(t, "+OK", r.line("sentinel", "forget", "*", "sentinel", peerID(0), "FORCE"))
	require.Equal(t, 4, m.voters())
	require.Equal(t, "-ERR syntax error", r.line("sentinel", "forget", "mm", "sentinel", peerID(1), "now"))
	for _, p := range m.peers[:2] {
		p.sdown = false
		p.link.sdownUsers = 0
	}
	r.c.forgetCommand(request(9, "sentinel", "forget", "mm", "sentinel", m.peers[2].runID))
	require.Equal(t, 3, m.voters(), "with a majority there is nothing to override")
}

// Rule: G-48.
func TestForeignReplicaNever(t *testing.T) {
	r := withReplica(t)
	m := r.c.byName["mm"]
	m.copies.last.ReplID = "a"
	x := m.replicas[0]
	x.info.ReplID = "b"
	require.Empty(t, r.c.decision(x.of).reportOf(x).Candidate.Barred)
	require.Equal(t, "+OK", r.line("sentinel", "set", "mm", "gosentinel-foreign-replica", "NEVER"))
	m.copies.last.ReplID = "a"
	require.Equal(t, "it holds a different data set", r.c.decision(x.of).reportOf(x).Candidate.Barred.String())
	require.Equal(t, "-ERR Invalid argument 'first' for SENTINEL SET 'gosentinel-foreign-replica'", r.line("sentinel", "set", "mm", "gosentinel-foreign-replica", "first"))
}
