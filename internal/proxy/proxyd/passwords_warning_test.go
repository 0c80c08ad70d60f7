package proxyd

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: C-162.
func TestSuspiciousPasswordIsLoggedOncePerChange(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pass")
	require.NoError(t, os.WriteFile(path, []byte("hunter2 \n"), 0o600))
	var set Settings
	require.Empty(t, set.Set([]string{"sentinel-pass-file", path}))
	require.Equal(t, "hunter2 ", set.Password)
	files := set.WatchPasswordFiles()
	settle := func() string {
		var out strings.Builder
		for range 4 {
			files.Poll(slog.New(slog.NewTextHandler(&out, nil)), "")
		}
		require.NotContains(t, out.String(), "hunter2")
		return out.String()
	}
	require.Equal(t, 1, strings.Count(settle(), "ends with a space"))
	require.Empty(t, settle())
	require.NoError(t, os.WriteFile(path, []byte("hunter2-next \n"), 0o600))
	require.Equal(t, 1, strings.Count(settle(), "ends with a space"))
}
