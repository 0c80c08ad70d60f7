package daemon

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: C-34.
func TestAbsolutePath(t *testing.T) {
	for _, tc := range []struct{ dir, path, want string }{
		{"/a/b", "s.conf", "/a/b/s.conf"},
		{"/a/b", "./s.conf", "/a/b/./s.conf"},
		{"/a/b", "../s.conf", "/a/s.conf"},
		{"/a/b", "../../../s.conf", "/s.conf"},
		{"/a/b", "x/../s.conf", "/a/b/x/../s.conf"},
		{"/a/b", "/x/s.conf", "/x/s.conf"},
		{"/", "s.conf", "/s.conf"},
	} {
		require.Equal(t, tc.want, absolutePath(tc.dir, tc.path))
	}
}

// Rule: C-24, C-27, C-28: errors have the text of strerror(3) alone.
func TestHostErrors(t *testing.T) {
	dir := t.TempDir()
	host := osHost{}
	_, err := host.ReadFile(filepath.Join(dir, "x"))
	require.EqualError(t, err, "No such file or directory")
	require.ErrorIs(t, err, os.ErrNotExist)
	data, err := host.ReadFile(dir)
	require.NoError(t, err)
	require.Empty(t, data)
	require.EqualError(t, host.Chdir(filepath.Join(dir, "x")), "No such file or directory")
	require.EqualError(t, host.TryLog(dir), "Is a directory")
	require.NoError(t, host.TryLog(filepath.Join(dir, "log")))
	require.FileExists(t, filepath.Join(dir, "log"))
	require.False(t, host.Executable(filepath.Join(dir, "log")))
	require.Equal(t, []string{dir + "/a", dir + "/b"}, func() []string {
		for _, name := range []string{"b", "a"} {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o700))
		}
		return host.Glob(dir + "/[ab]")
	}())
	require.True(t, host.Executable(dir+"/a"))
	require.Empty(t, host.Glob(dir+"/[a"))
}
