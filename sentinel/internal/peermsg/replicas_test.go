package peermsg

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

// Rule: D-16.
func TestParseReplicas(t *testing.T) {
	row := func(port string) resp.Value {
		return resp.List(resp.Str("ip"), resp.Str("db"), resp.Str("port"), resp.Str(port))
	}
	one := []replication.Reported{{Host: "db", Port: 7000}}
	for _, tc := range []struct {
		name  string
		reply resp.Value
		want  []replication.Reported
	}{
		{"an error", resp.Err("NOPERM"), nil},
		{"invalid rows", resp.List(row("0"), resp.Int(1), row("7000"), row("x")), one},
		{"too many rows", resp.List(slices.Repeat([]resp.Value{row("7000")}, replication.MaxReported+1)...), slices.Repeat(one, replication.MaxReported)},
	} {
		require.Equal(t, tc.want, ParseReplicas(tc.reply), tc.name)
	}
}
