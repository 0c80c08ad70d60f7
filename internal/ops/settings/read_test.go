package settings

import (
	"testing"

	"github.com/stretchr/testify/require"

	fake "gosentinel/internal/testkit/fakesentinel"
	"gosentinel/internal/wire/resp"
)

// Rule: O-111.
func TestReadQueriesOnlyTheNamedMaster(t *testing.T) {
	// The values differ, so that the report shows which reply was read.
	own, whole := fake.Settings("master=m name=quorum value=1"), fake.Settings("master=m name=quorum value=2")
	for name, tc := range map[string]struct {
		names []string
		own   resp.Value
		want  string
	}{
		"one master":          {[]string{"m"}, own, "1"},
		"global settings too": {nil, own, "2"},
		"removed meanwhile":   {[]string{"m"}, resp.Err("ERR No such master with that name"), "2"},
	} {
		g := fake.Start(t, 3, fake.Replies{settings: whole, settings + " m": tc.own})
		report, err := Read(t.Context(), g.Client(t), tc.names, false)
		require.NoError(t, err, name)
		require.Empty(t, report.Unread, name)
		require.Equal(t, tc.want, report.Settings[0].Values[0].Value, name)
	}
}
