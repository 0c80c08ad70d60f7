package forwarding

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

func remaining(ms string) resp.Value { return resp.List(resp.Str("remaining-ms"), resp.Str(ms)) }

// Rule: B-440.
func TestRepliesThatAcknowledge(t *testing.T) {
	for _, tc := range []struct {
		name                 string
		kind                 Kind
		reply                resp.Value
		want, afterReconnect State
	}{
		{"OK", Ack, resp.OK, Acknowledged, Acknowledged},
		{"already forgotten", ForgetReplica, resp.Err(NoSuchReplica), Acknowledged, Acknowledged},
		{"denied", ForgetSentinel, resp.Err("NOPERM x"), Failed, Failed},
		{"ON within the slack", MaintenanceOn, remaining("55000"), Acknowledged, Awaited},
		{"ON that ends earlier", MaintenanceOn, remaining("54999"), Failed, Failed},
		{"OFF", MaintenanceOff, remaining("0"), Acknowledged, Acknowledged},
		{"OFF after a newer ON", MaintenanceOff, remaining("1"), Failed, Failed},
		{"no status", MaintenanceOff, resp.OK, Failed, Failed},
	} {
		t.Run(tc.name, func(t *testing.T) {
			d := Delivery{Command: Command{Kind: tc.kind, Words: []string{"FORGET"}, Expires: time.Minute}}
			d.RecordReply(0, 1, tc.reply, tc.reply.Str)
			state, _ := d.Status(0, Peer{Conn: 1, IsConnected: true})
			require.Equal(t, tc.want, state)
			state, _ = d.Status(0, Peer{Conn: 2, IsConnected: true})
			require.Equal(t, tc.afterReconnect, state)
		})
	}
}

// Rule: B-440.
func TestStatusWithoutAReply(t *testing.T) {
	for _, tc := range []struct {
		peer Peer
		want State
	}{
		{Peer{}, Unreachable},
		{Peer{IsConnected: true, IsDisplaced: true}, Unreachable},
		{Peer{IsConnected: true, IsKindKnown: true}, Unsupported},
		{Peer{IsConnected: true, IsKindKnown: true, RefusesInfo: true}, Failed},
		{Peer{IsConnected: true, DialedAt: 1}, Awaited},
		{Peer{IsConnected: true}, Failed},
	} {
		state, _ := new(Delivery).Status(AckTimeout, tc.peer)
		require.Equal(t, tc.want, state, "%+v", tc.peer)
	}
}

// Rule: B-442.
func TestReplyToTheOperator(t *testing.T) {
	const by = "not acknowledged by a. b"
	for _, tc := range []struct {
		kind                Kind
		defeatedFor         string
		hasFailed, isForced bool
		want                resp.Value
	}{
		{MaintenanceOn, "", true, false, resp.OK},
		{MaintenanceOn, "mm", false, true, resp.Err("ERR Maintenance of 'mm' is set on this Sentinel but is not effective: " + by)},
		{Ack, "", false, false, resp.Status("OK on this Sentinel but " + by)},
		{ForgetReplica, "", false, true, resp.OK},
		{ForgetReplica, "", true, true, resp.Err("ERR Applied on this Sentinel but " + by)},
	} {
		o := Outcome{Command: &Command{Kind: tc.kind}, Reasons: []string{"a", "b"}, HasFailed: tc.hasFailed, DefeatedFor: tc.defeatedFor}
		require.Equal(t, tc.want, o.Reply(tc.isForced))
	}
}
