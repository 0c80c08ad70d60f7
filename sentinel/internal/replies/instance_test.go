package replies

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/resptable"
)

// rowText returns the keys and values of a row, separated by spaces.
func rowText(row resp.Value) string {
	var words []string
	for _, v := range row.Unfold().Elems {
		words = append(words, v.Str)
	}
	return strings.Join(words, " ")
}

// Rule: K-2.1.
func TestFlags(t *testing.T) {
	for want, f := range map[string]Flags{
		"master": {Kind: "master", IsManual: true, IsCoordinated: true},
		"s_down,o_down,master,disconnected,failover_in_progress,script_kill_sent,master_reboot": {
			Kind: "master", IsSDown: true, IsODown: true, IsDisconnected: true, IsFailingOver: true, IsKillSent: true, HasRebooted: true,
		},
		"master,failover_in_progress,force_failover,coordinated_failover": {Kind: "master", IsFailingOver: true, IsManual: true, IsCoordinated: true},
		"slave,promoted,reconf_sent":                                      {Kind: "slave", IsPromoted: true, IsReconfSent: true},
		"slave,reconf_inprog":                                             {Kind: "slave", IsReconfInProgress: true},
		"slave,reconf_done":                                               {Kind: "slave", IsReconfDone: true},
		"sentinel,master_down":                                            {Kind: "sentinel", ReportsMasterDown: true},
	} {
		require.Equal(t, want, string(f.Append(nil)))
	}
}

// Rule: K-2.1.
func TestRows(t *testing.T) {
	const ms = time.Millisecond
	up := Instance{
		Name: "n", Host: "h", Port: 1, RunID: "id", Flags: Flags{Kind: "k"}, PendingCommands: 2, LinkUsers: 3, DownAfter: 4 * ms,
		PingPendingFor: 5 * ms, SinceOKReply: 6 * ms, SinceReply: 7 * ms, SDownFor: 8 * ms, ODownFor: 9 * ms, FailoverState: "wait_start",
	}
	down := up
	down.IsPingPending, down.Flags = true, Flags{Kind: "k", IsSDown: true, IsODown: true, IsFailingOver: true}
	options := conf.DefaultOptions(2)

	var table resptable.Table
	(&Peer{Instance: up, SinceHello: 10 * ms, LeaderEpoch: 11}).WriteRow(&table)
	(&Replica{Server: Server{up, 10, "slave", 11 * ms}, Info: &replication.Info{LinkDown: 12 * ms, MasterPort: 13, Priority: 14, Offset: 15}}).StartRow(&table)
	table.EndRow()
	(&Master{Server: Server{down, 10, "master", 11 * ms}, ConfigEpoch: 12, Replicas: 13, Peers: 14, Options: &options}).StartRow(&table)
	table.EndRow()

	const upText = "name n ip h port 1 runid id flags k link-pending-commands 2 link-refcount 3 " +
		"last-ping-sent 0 last-ok-ping-reply 6 last-ping-reply 7 down-after-milliseconds 4 "
	rows := table.Maps()
	require.Equal(t, upText+"last-hello-message 10 voted-leader ? voted-leader-epoch 11", rowText(rows[0]))
	require.Equal(t, upText+"info-refresh 10 role-reported slave role-reported-time 11 master-link-down-time 12 master-link-status err "+
		"master-host ? master-port 13 slave-priority 14 slave-repl-offset 15 replica-announced 1", rowText(rows[1]))
	require.Contains(t, rowText(rows[2]), "link-refcount 3 failover-state wait_start last-ping-sent 5 last-ok-ping-reply 6 last-ping-reply 7 "+
		"s-down-time 8 o-down-time 9 down-after-milliseconds 4 info-refresh 10 role-reported master role-reported-time 11 "+
		"config-epoch 12 num-slaves 13 num-other-sentinels 14 quorum 2 ")
}

func TestOptions(t *testing.T) {
	options := conf.DefaultOptions(2)
	values := Options(&options)
	require.Equal(t, "2", values["quorum"])
	require.Equal(t, "30000", values["down-after-milliseconds"])
	require.NotContains(t, values, "auth-pass")
}
