package engine_test

import (
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"
)

// execution is a command with a key that a synchronous master has executed. Its reply names it,
// because a read can be executed several times.
type execution struct {
	server    *server
	offset    int64 // of the last write that it made or could see
	confirmed bool
}

// addServer returns a new server of the run's variant.
func (r *randomRun) addServer() *server {
	s := r.newServer()
	if r.synchronous {
		s.synchronize().stream.waitBlocks = true
	}
	if r.synchronous && r.queriesReplicas {
		s.serveReplicas()
	}
	return s
}

// replicate lets the master's replicas acknowledge, stall, resume, join and leave.
func (r *randomRun) replicate() {
	s := r.nodes[0]
	replica := pick(r, s.stream.replicas)
	switch n := r.IntN(1000); {
	case n < 50:
		replica.acknowledged += int64(r.IntN(int(s.stream.offset-replica.acknowledged) + 1))
	case n < 80:
		replica.stalled = true
	case n < 140:
		replica.stalled = false
	case n < 145:
		members := pick(r, [][]int{{0}, {1}, {2}, {0, 1}, {1, 2}, {0, 1, 2}})
		s.stream.k = 1 + r.IntN(min(2, len(members)))
		s.changeMembers(members...)
		r.route(r.nodes...)
	case n < 160: // a client of another proxy
		s.stream.write()
	case n < 600: // barriers are additional calls, which would otherwise starve the clients
		r.serveOne(s, r.IntN(4) == 0)
	}
}

// noteExecution returns the text by which a reply names the command that s is executing.
func (r *randomRun) noteExecution(s *server, write bool) string {
	if write {
		s.stream.write()
	}
	r.executions = append(r.executions, execution{server: s, offset: s.stream.lastWrite})
	return "@" + strconv.Itoa(len(r.executions)-1)
}

// noteConfirmations marks the executions that k current members of the current master have. The
// mark stays, because a client may read its reply after the members have changed.
func (r *randomRun) noteConfirmations() {
	s := r.nodes[0]
	committed := s.stream.committed()
	for i := range r.executions {
		e := &r.executions[i]
		e.confirmed = e.confirmed || e.server == s && e.offset <= committed
	}
}

// checkConfirmed requires that a client may see a value, and returns it without the name of its execution.
//
// Rule: SY-3.
func (r *randomRun) checkConfirmed(m *modelClient, value string) string {
	value, name, _ := strings.Cut(value, "@")
	index, err := strconv.Atoi(name)
	require.NoError(r.t, err, "%s", m)
	e := r.executions[index]
	require.True(r.t, e.confirmed, "a client saw %q before the members of %s acknowledged offset %d: %s", value, e.server.addr, e.offset, m)
	return value
}
