package syncrep

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

// Rule: SY-10.
func TestDurabilityOfARestartedMaster(t *testing.T) {
	recorded, restarted := Member{RunID: "old"}, &replication.Info{RunID: "new", AOFSize: 1}
	for _, in := range []replication.Info{{RunID: "old", AOFSize: 1}, {RunID: "new"}, {RunID: "new", AOFSize: 1, Loading: true}} {
		require.False(t, new(Durability).BeginQuery(recorded, &in, 1), "%+v", in)
	}
	for _, c := range []struct{ fsync, skipsOnRewrite, want string }{{"always", "no", "new"}, {"always", "yes", ""}, {"everysec", "no", ""}} {
		var d Durability
		require.True(t, d.BeginQuery(recorded, restarted, 1))
		require.False(t, d.BeginQuery(recorded, restarted, 1))
		require.True(t, d.BeginQuery(recorded, restarted, 2))
		v := resp.List(resp.Str("appendfsync"), resp.Str(c.fsync), resp.Str("no-appendfsync-on-rewrite"), resp.Str(c.skipsOnRewrite))
		require.False(t, d.NoteReply(1, v))
		require.True(t, d.IsPending)
		require.True(t, d.NoteReply(2, v))
		require.False(t, d.IsPending)
		require.Equal(t, c.want, d.DurableRunID, c)
	}
}
