package census

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/roster"
	"gosentinel/internal/wire/resp"
)

func TestRosterReceive(t *testing.T) {
	up, down := strings.Repeat("a", 40), strings.Repeat("b", 40)
	array := func(elems ...resp.Value) resp.Value { return resp.Value{Kind: resp.Array, Elems: elems} }
	row := func(runID, flags string) resp.Value {
		return array(resp.Str("runid"), resp.Str(runID), resp.Str("flags"), resp.Str(flags))
	}
	for name, c := range map[string]struct {
		reply            resp.Value
		reaches          []string
		isList, isDenied bool
	}{
		"a list":        {reply: array(row(up, "sentinel"), row(down, "s_down,sentinel")), reaches: []string{up}, isList: true},
		"an ACL denial": {reply: resp.Value{Kind: resp.Error, Str: "NOPERM no"}, isDenied: true},
		"another error": {reply: resp.Value{Kind: resp.Error, Str: "ERR no"}},
	} {
		r := Roster{Reaches: []string{"earlier"}}
		require.True(t, r.ClaimRequest(1), name)
		require.False(t, r.ClaimRequest(1), name)
		require.Equal(t, c.isList, r.Receive(c.reply, 1, time.Minute), name)
		require.Equal(t, c.reaches, r.Reaches, name)
		require.Equal(t, c.isDenied, r.IsDenied, name)
		require.Equal(t, c.isList, r.IsCurrent(1, time.Minute+roster.MaxListAge), name)
		require.False(t, r.IsCurrent(1, time.Minute+roster.MaxListAge+1), name)
		require.False(t, r.IsCurrent(2, time.Minute), name)
		require.True(t, r.ClaimRequest(1), name)
	}
}
