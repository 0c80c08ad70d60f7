package divergence

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: M-38.
func TestUntestedVersions(t *testing.T) {
	for _, tc := range []struct {
		tested, since, server replication.Version
		want                  bool
	}{
		{tested: redis88, server: redis88, want: true},
		{tested: redis88, server: redis70},
		{tested: redis88, server: valkey91},
		{tested: redis88, server: replication.Version{Major: 7, Minor: 4}, want: true},
		{tested: redis88, server: redis812},
		{tested: redis812, server: replication.Version{Major: 9}, want: true},
		{tested: redis70, server: replication.Version{Major: 7, Minor: 2}},
		{tested: valkey91, server: replication.Version{Valkey: true, Major: 7, Minor: 2}, want: true},
		{tested: redis88, since: replication.Version{Major: 8, Minor: 2}, server: replication.Version{Major: 8}},
		{tested: redis62},
	} {
		bug := Bug{Versions: []replication.Version{tc.tested}, Since: tc.since, Copies: []Copy{Replay}}
		require.Equal(t, tc.want, bug.Affects(tc.server, Replay), "%+v", tc)
		require.False(t, bug.Affects(tc.server, LateReplica))
	}
}

// Rule: M-38.
func TestManualListsEveryBug(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/guarantees.md")
	require.NoError(t, err)
	want := "| Command on the master | Servers with the bug | Affected copies of the data | How the copy differs from the master | Workaround |\n|---|---|---|---|---|\n"
	described := map[Copy]string{LateReplica: "a lagging replica", Replay: "a replayed append-only file"}
	for _, bug := range Bugs {
		var servers, copies []string
		for _, version := range bug.Versions {
			servers = append(servers, version.String())
		}
		for _, kind := range bug.Copies {
			copies = append(copies, described[kind])
		}
		if slices.Equal(bug.Versions, Tested) {
			servers = []string{"All"}
		}
		if slices.Equal(bug.Copies, everyCopy) {
			copies = []string{"all"}
		}
		want += fmt.Sprintf("| %s | %s | %s | %s. | %s |\n",
			capitalized(bug.Trigger), strings.Join(servers, ", "), capitalized(strings.Join(copies, ", ")), capitalized(bug.Effect), bug.Workaround)
	}
	require.True(t, strings.Contains(string(page), "\n\n"+want+"\n"), "the section Server bugs needs this table:\n%s", want)
}

func capitalized(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
