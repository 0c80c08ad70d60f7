package sentinel

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/attempt"
)

// Rule: G-38.
func TestEarlyDisconnectionsAndTheirTime(t *testing.T) {
	const all, byID, none = "TYPE", "ID", ""
	for _, tc := range []struct {
		name             string
		clients, blocked int
		refusesList      bool
		kill             string
		extra            time.Duration
	}{
		{"no blocked client", 10000, 0, false, none, 0},
		{"most clients that are listed", 12000, 100, false, byID, 200 * time.Millisecond},
		{"too many to list", 12001, 100, false, all, time.Second},
		{"most that are selected", 10000, 1600, false, byID, time.Second},
		{"too many to select", 10000, 1601, false, all, time.Second},
		{"no list", 300, 100, true, all, 600 * time.Millisecond},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := alone(t, 1)
			m := w.c.masters[0]
			m.link.cmd.state, m.link.cmd.id, m.replicas[0].info.ReplID = connUp, 1, "a"
			m.info.Clients = int64(tc.clients)
			m.failover = failover{state: stateWaitPromotion, kind: attempt.Coordinated, promoted: m.replicas[0]}
			h := &m.failover.switchover
			h.RecordPause(w.now.Mono)
			h.Accept(w.now.Mono)
			h.ObserveInfo(replication.Master, &replication.Info{ReplID: "a", BlockedClients: int64(tc.blocked)})
			usualLimit := h.CatchUpLimit(0)

			if w.c.listAndAwaitBlockedClients(m) {
				list := resp.Str(strings.Repeat("id=7 name= flags=b cmd=brpop\n", tc.blocked))
				if tc.refusesList {
					list = resp.Err("NOPERM")
				}
				w.c.clientListReply(m, list)
			}
			kill := none
			if len(h.Blocked.Disconnect) > 0 {
				kill = h.Blocked.Disconnect[0][2]
			}
			require.Equal(t, tc.kill, kill)
			require.Equal(t, tc.extra, h.CatchUpLimit(0)-usualLimit)
		})
	}
}
