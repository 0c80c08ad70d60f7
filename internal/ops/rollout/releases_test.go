package rollout

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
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
