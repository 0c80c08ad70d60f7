package rollout

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-46.
func TestUploadsNeedACurrentReleaseOnEveryHost(t *testing.T) {
	s := runningSite(t)
	s.hosts["b"].adjust = func(p *Plan) { p.CanUpload = false }
	require.NoError(t, s.apply("own", Options{}))

	settings := s.file("a", "backup.env") + "\nUPLOAD_TO=offsite:backups\n"
	require.NoError(t, os.WriteFile(filepath.Join(s.root, "own", "backup.env"), []byte(settings), 0o600))
	require.ErrorContains(t, s.apply("own", Options{}), "b has a release that ignores UPLOAD_TO")
	s.did("")
}
