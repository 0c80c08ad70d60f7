package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/syncrep"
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
