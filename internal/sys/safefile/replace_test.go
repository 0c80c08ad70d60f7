package safefile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestReplace(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	require.NoError(t, os.WriteFile(path, []byte("old"), 0o600))
	require.NoError(t, Replace(path, 0o777, strings.NewReader("new")))
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.EqualValues(t, 0o777, info.Mode())

	failure := errors.New("read error")
	require.ErrorIs(t, Replace(path, 0o600, io.MultiReader(strings.NewReader("part"), iotest.ErrReader(failure))), failure)
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, "new", string(content))
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, entries, 1, "no temporary file remains")
}
