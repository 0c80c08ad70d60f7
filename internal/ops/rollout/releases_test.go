package rollout

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/serverd"
)

// An apply continues the formation of a cluster that an earlier release has left unfinished.
//
// Rule: M-103.
func TestFormingMarkersOfReleasesOpen(t *testing.T) {
	markers, err := filepath.Glob("../../../testdata/releases/*/forming")
	require.NoError(t, err)
	require.NotEmpty(t, markers)
	for _, marker := range markers {
		files, err := bootstrap.ReadFiles(os.DirFS(filepath.Dir(marker)), "cluster/192.0.2.1")
		require.NoError(t, err)
		text, err := os.ReadFile(marker)
		require.NoError(t, err)
		m := installedMachine(t)
		m.does(request{Action: actionState})
		mayForm := func() bool {
			var p Plan
			require.NoError(t, m.checkNodes(t.Context(), &p, setup{}, setup{files: files}, hostplan.State{}))
			return p.MayForm
		}
		require.False(t, mayForm(), marker)
		m.write("/etc/gosentinel/.apply/m.d/forming", string(text))
		require.True(t, mayForm(), marker)
		m.does(request{Action: actionFormed})
		require.False(t, mayForm(), marker)
	}
}

// An apply continues to recreate the lost shard of an earlier release's interrupted run, and no other shard.
//
// Rule: M-105.
func TestRecreationMarkersOfReleasesOpen(t *testing.T) {
	markers, err := filepath.Glob("../../../testdata/releases/*/forming.s1")
	require.NoError(t, err)
	require.NotEmpty(t, markers)
	for _, marker := range markers {
		files, err := bootstrap.ReadFiles(os.DirFS(filepath.Dir(marker)), "cluster/192.0.2.1")
		require.NoError(t, err)
		text, err := os.ReadFile(marker)
		require.NoError(t, err)
		m := installedMachine(t)
		m.does(request{Action: actionState})
		empty, err := serverd.ReadSettings([]string{"redis-server", "--replica-announce-ip", "192.0.2.1", "--dir", t.TempDir()})
		require.NoError(t, err)
		after := setup{files: files}
		for _, node := range files.Nodes() {
			after.servers = append(after.servers, server{node, empty})
		}
		require.Len(t, after.servers, 2)
		recreated := func() []string {
			var p Plan
			require.NoError(t, m.checkNodes(t.Context(), &p, setup{}, after, hostplan.State{}))
			require.False(t, p.MayForm, marker)
			return p.Recreated
		}
		require.Empty(t, recreated(), marker)
		m.write("/etc/gosentinel/.apply/m.d/"+filepath.Base(marker), string(text))
		require.Equal(t, []string{"s1"}, recreated(), marker)
		m.does(request{Action: actionFormed})
		require.Empty(t, recreated(), marker)
	}
}
