package sentinel

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/attempt"
)

// ofDataSet is the INFO of a replica of 10.0.0.1 whose link has been down for the given seconds; -1 = it was never
// up.
func ofDataSet(id string, linkDown int) resp.Value {
	return resp.Str(fmt.Sprintf("role:slave\r\nmaster_host:10.0.0.1\r\nmaster_port:6379\r\nmaster_link_status:down\r\n"+
		"master_link_down_since_seconds:%d\r\nslave_priority:100\r\nmaster_replid:%s\r\n", linkDown, id))
}

// The master's replication IDs are also learned during the outage, if none was known at SDOWN.
//
// Rule: B-711, ADR 0004.
func TestTheDataSetIsLearntInTheOutage(t *testing.T) {
	w := newWires(t, down(around(watched("mm", "10.0.0.1", 6379, 1), 3, 0), time.Second))
	m := w.c.masters[0]
	w.pass(tickPeriod)
	for _, port := range []int{7000, 7001, 7002} {
		w.up(port, false)
	}
	for !m.sdown {
		w.pass(10 * time.Millisecond)
		for _, port := range []int{7000, 7001, 7002} {
			w.pong(port)
		}
	}
	r := func(port int) *replica { return m.replicas[port-7000] }
	w.reply(7000, "INFO", ofDataSet("other", -1))
	require.False(t, w.c.hasForeignReplID(r(7000)), "what is not known is not foreign")
	w.reply(7001, "INFO", ofDataSet("itsown", 1))
	require.True(t, w.c.hasForeignReplID(r(7000)))
	require.False(t, w.c.hasForeignReplID(r(7001)))
	w.reply(7002, "INFO", resp.Str("role:master\r\nmaster_replid:promoted\r\n"))
	require.True(t, w.c.hasForeignReplID(r(7002)), "a master of its own")
	w.reply(7002, "INFO", ofDataSet("new", 1))
	require.False(t, w.c.hasForeignReplID(r(7001)))
	w.c.infoReply(&r(7001).instance, ofDataSet("new", 0), w.now.Mono)
	require.False(t, w.c.hasForeignReplID(r(7001)))
	w.c.infoReply(&r(7000).instance, ofDataSet("itsown", -1), w.now.Mono)
	require.True(t, w.c.hasForeignReplID(r(7000)), "no server reports that replication ID any more")
}

// The master's own INFO supplies its replication ID, even while it is SDOWN.
//
// Rule: ADR 0004.
func TestTheMasterTellsItsDataSetInTheOutage(t *testing.T) {
	w := newWires(t, down(around(watched("mm", "10.0.0.1", 6379, 1), 1, 0), time.Second))
	m := w.c.masters[0]
	w.pass(tickPeriod)
	w.up(6379, false)
	for !m.sdown {
		w.pass(10 * time.Millisecond)
	}
	w.up(7000, false)
	w.reply(7000, "INFO", ofDataSet("other", -1))
	w.c.infoReply(&m.instance, resp.Str("role:slave\r\nmaster_replid:strange\r\n"), w.now.Mono)
	require.False(t, w.c.hasForeignReplID(m.replicas[0]), "a demoted master reports the replication ID of its new master")
	w.c.infoReply(&m.instance, resp.Str("role:master\r\nmaster_replid:itsown\r\n"), w.now.Mono)
	require.True(t, w.c.hasForeignReplID(m.replicas[0]))
}

// A prompt reply from a replica of another data set does not end the wait for one that has not replied yet.
//
// Rule: E-50, ADR 0004.
func TestAForeignReplicaIsNotChosenInHaste(t *testing.T) {
	for _, answers := range []bool{true, false} {
		w := newWires(t, down(around(watched("mm", "10.0.0.1", 6379, 1), 2, 0), time.Second))
		m := w.c.masters[0]
		m.discovery.Since = never
		w.pass(tickPeriod)
		for _, port := range []int{6379, 7000, 7001} {
			w.up(port, false)
			w.pong(port)
		}
		w.reply(6379, "INFO", resp.Str("role:master\r\nmaster_replid:itsown\r\n"))
		passing := func(d time.Duration) {
			for end := w.now.Mono + d; w.now.Mono < end; {
				w.pass(10 * time.Millisecond)
				w.pong(7000)
				w.pong(7001)
			}
		}
		for !m.sdown {
			passing(10 * time.Millisecond)
		}
		w.reply(7000, "INFO", ofDataSet("other", -1))
		passing(50 * time.Millisecond)
		w.saved()
		passing(2 * otherReplicasWait)
		require.Equal(t, stateSelectSlave, m.failover.state)
		if !answers {
			passing(replyWait)
			require.Equal(t, stateSelectSlave, m.failover.state, "a replica of another data set is not promoted automatically")
			continue
		}
		w.reply(7001, "INFO", ofDataSet("itsown", 1))
		require.Equal(t, stateWaitPromotion, m.failover.state)
		require.Equal(t, 7001, m.failover.promoted.addr.Port)
	}
}

// With a short failover-timeout, a leader that kept waiting for a replica would lose its votes to the next one.
//
// Rule: E-50.
func TestSelectionEndsBeforeTheVotesExpire(t *testing.T) {
	w := newWires(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 2))
	m := w.c.masters[0]
	m.failoverTimeout = 2 * time.Second
	w.c.startAttempt(m, attempt.Automatic)
	votesExpire := m.ballot.CastAt() + m.timing(w.c).Limit()
	require.Less(t, votesExpire, m.failover.stateSince+selectionTimeout)
	require.Less(t, w.c.selectEnd(m), votesExpire)
}
