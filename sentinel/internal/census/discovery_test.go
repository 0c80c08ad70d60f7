package census

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
)

// Rule: E-18.
func TestDiscoveryEnd(t *testing.T) {
	const s = time.Second
	for _, tc := range []struct {
		name   string
		change func(*Discovery)
		want   time.Duration
	}{
		{"open", func(*Discovery) {}, 7 * s},
		{"skipped", (*Discovery).Skip, quorum.DistantPast},
		{"closed twice", func(d *Discovery) { d.Close(2 * s); d.Close(3 * s) }, 2*s + SettleTime},
		{"closed late", func(d *Discovery) { d.Close(7*s - 1) }, 7 * s},
		{"reopened", func(d *Discovery) { d.Close(2 * s); d.Reopen() }, 7 * s},
	} {
		var d Discovery
		d.Reset(s)
		tc.change(&d)
		require.Equal(t, tc.want, d.End(6*s), tc.name)
	}
}

// Rule: E-18.
func TestListReplies(t *testing.T) {
	own, other := strings.Repeat("a", 40), strings.Repeat("b", 40)
	row := func(id string) resp.Value { return resp.List(resp.Str("runid"), resp.Str(id)) }
	for _, tc := range []struct {
		name                             string
		reply                            resp.Value
		isList, isReceived, needsRequest bool
	}{
		{"error", resp.Err("NOPERM x"), false, false, false},
		{"without this Sentinel", resp.List(row(other)), true, false, true},
		{"with this Sentinel", resp.List(row(own), row(other)), true, true, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var l List
			l.RecordRequest(1)
			require.Equal(t, tc.isList, l.RecordReply(tc.reply, own))
			require.Equal(t, tc.isReceived, l.WasReceivedOn(1))
			require.Equal(t, tc.needsRequest, l.NeedsRequest(1))
			require.False(t, l.WasReceivedOn(2))
			require.True(t, l.NeedsRequest(2))
		})
	}
}
