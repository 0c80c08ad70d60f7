package journal

import (
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/timeline"
)

// copyJournal restores the hard links between the periods of a recorded journal, which git does not keep.
func copyJournal(t *testing.T, fixture string) (dir string) {
	dir = t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(fixture)))
	paths, err := filepath.Glob(filepath.Join(dir, "*", "part-*"))
	require.NoError(t, err)
	byContent := map[string]string{}
	for _, path := range paths {
		content, err := os.ReadFile(path)
		require.NoError(t, err)
		if earlier, isShared := byContent[string(content)]; isShared {
			require.NoError(t, os.Remove(path))
			require.NoError(t, os.Link(earlier, path))
		}
		byContent[string(content)] = path
	}
	return dir
}

// Rule: M-80, M-83, M-86.
func TestJournalsOfReleasesOpen(t *testing.T) {
	fixtures, err := filepath.Glob("../../../testdata/releases/*/journal")
	require.NoError(t, err)
	require.NotEmpty(t, fixtures)
	for _, fixture := range fixtures {
		t.Run(filepath.Base(filepath.Dir(fixture)), func(t *testing.T) {
			text, err := os.ReadFile(fixture + "-second")
			require.NoError(t, err)
			unix, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
			require.NoError(t, err)
			written := timeline.Second(unix)

			r, err := Open(copyJournal(t, fixture))
			require.NoError(t, err)
			defer r.Close()
			require.Empty(t, r.Unreadable)
			require.Len(t, r.periods, 2, "a rewrite begins a period")
			// This is the supervisor's startup without the expiry, which depends on the clock.
			for _, p := range r.periods {
				recovered, err := recoverEntry(p.dir)
				require.NoError(t, err)
				require.Equal(t, p.Period, recovered.Period)
			}

			var flushes []Event
			require.NoError(t, r.Events(t.Context(), "", nil, func(e Event) { flushes = append(flushes, e) }))
			require.Empty(t, r.Unreadable)
			require.Len(t, flushes, 1)
			require.Equal(t, "FLUSHALL", flushes[0].Command)
			require.Greater(t, flushes[0].At, written)

			fileAt := func(at timeline.Second) string {
				index, quality := timeline.Locate(r.Periods(), at)
				require.Equal(t, timeline.Exact, quality)
				moment, err := r.Cut(index, at)
				require.NoError(t, err)
				defer moment.Close()
				file, err := io.ReadAll(io.MultiReader(moment.Open()))
				require.NoError(t, err)
				return string(file)
			}
			before := fileAt(written)
			require.True(t, strings.HasPrefix(before, "REDIS"), "the base file comes first")
			require.True(t, strings.HasSuffix(before, commands("SELECT 1", "SET other value")), "%q", before)
			require.True(t, strings.HasSuffix(fileAt(flushes[0].At), commands("FLUSHALL")))

			position, found := r.PositionOf(flushes[0])
			require.True(t, found)
			index, quality := position.Locate(r.Periods())
			require.Equal(t, timeline.Exact, quality)
			moment, err := r.CutBefore(index, position)
			require.NoError(t, err)
			defer moment.Close()
			file, err := io.ReadAll(io.MultiReader(moment.Open()))
			require.NoError(t, err)
			require.Equal(t, fileAt(flushes[0].At), string(file)+commands("FLUSHALL"))
		})
	}
}
