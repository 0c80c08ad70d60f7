package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/replication"
	"gosentinel/sentinel/status"
)

// The leader that keeps a restarted master closes the other Sentinels' connections to it. If their
// SDOWN outlasted the new record, they would replace a working master.
//
// Rule: SY-10.
func TestNewRecordEndsSDownOfRestartedMaster(t *testing.T) {
	for name, c := range map[string]struct {
		recorded         string
		infoAt, recordAt time.Duration
		want             time.Duration
	}{
		"the record names the new process": {"new", 5, 7, farAway},
		"the record names another process": {"old", 5, 7, never},
		"the record is older than SDOWN":   {"new", 5, 4, never},
		"no reply since SDOWN":             {"new", 3, 7, never},
	} {
		m := &master{}
		m.link, m.sdown, m.sdownSince = &link{}, true, 5
		m.info.RunID, m.infoAt = "new", c.infoAt
		m.sync.record = syncrep.Record{Epoch: 2, Replicas: 1, Members: []syncrep.Member{{RunID: c.recorded}, {RunID: "replica"}}}
		m.sync.recordAt = c.recordAt
		require.Equal(t, c.want, m.syncDownTime(), name)
	}
}

// The record's master is monitored as a replica if its promotion was never announced.
//
// Rule: SY-10.
func TestDurabilityOfUnannouncedMasterIsQueried(t *testing.T) {
	c, m := masterWithOneReplica(t)
	promoted := &m.replicas[0].instance
	markResponding(c, promoted)
	promoted.info.RunID = "restarted"
	promoted.info.AOFSize = 1
	m.sync.record = syncrep.Record{Epoch: 2, Replicas: 1, Members: []syncrep.Member{
		{Addr: promoted.addr, RunID: "promoted"},
		{Addr: m.addr, RunID: "former"},
	}}
	c.queryDurability(m)
	require.Equal(t, "restarted", m.sync.durability.QueriedRunID)
}

// The delay before reconnecting to the master depends on the mode.
//
// Rule: SY-2.
func TestNewRecordReschedulesTheMasterLink(t *testing.T) {
	c, m := masterWithOneReplica(t)
	c.Step(c.now, Tick{})
	require.False(t, m.link.entry().queued)
	c.adoptRecord(m, syncrep.Record{Epoch: 2})
	require.True(t, m.link.entry().queued)
}

// Rule: SY-10.
func TestRestartAfterUnannouncedPromotionIsSDown(t *testing.T) {
	for name, c := range map[string]struct {
		runID   string
		askedAt time.Duration
		down    bool
	}{
		"the former master has restarted":      {"restarted", 8, true},
		"it keeps running, as in a switchover": {"former", 8, false},
		"the record keeps it":                  {"recorded", 8, false},
		"its INFO is older than the record":    {"restarted", 6, false},
	} {
		m := &master{}
		m.link = &link{}
		m.configEpoch = 1
		m.info.RunID = c.runID
		m.infoSentAt = c.askedAt
		m.infoAt = c.askedAt
		m.sync.record = syncrep.Record{Epoch: 2, Replicas: 1, Members: []syncrep.Member{{RunID: "recorded"}, {RunID: "former"}}}
		m.sync.recordAt = 7
		require.Equal(t, c.down, m.syncDownTime() != farAway, name)
	}
}

// An INFO from the moment of a promotion lists no replica, although writes may already succeed.
//
// Rule: SY-14.
func TestFirstInfoOfANewMasterIsNoOutage(t *testing.T) {
	c, m := masterWithOneReplica(t)
	markResponding(c, &m.instance)
	m.info.RunID, m.runID, m.info.Role, m.info.ReplID = "master", "master", replication.Master, "id"
	m.options.SyncReplicas, m.options.Quorum, m.configEpoch = 1, 1, 2
	c.now.Mono += time.Millisecond
	c.adoptRecord(m, syncrep.Record{Epoch: 2, Replicas: 1, ReplID: "id", Members: []syncrep.Member{{Addr: m.addr, RunID: "master"}, {Addr: m.replicas[0].addr, RunID: "replica"}}})
	require.Equal(t, status.SyncActivating, c.syncStatus(m).State)
	require.Empty(t, c.serviceFacts(m, false).Refusal)

	c.now.Mono += syncSettleTime
	require.Equal(t, status.SyncBlocked, c.syncStatus(m).State)
	require.Contains(t, c.serviceFacts(m, false).Refusal, "synchronous mode is blocked")

	m.link.cmd.state = connClosed
	require.Equal(t, status.SyncBlocked, c.syncStatus(m).State, "losing the master too does not end the blockage")
}
