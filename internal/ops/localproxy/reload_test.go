package localproxy

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-69.
func TestRequestPassesTheArgumentsOnce(t *testing.T) {
	target, path := saved(t, "target", "unchanged"), filepath.Join(t.TempDir(), "request")
	require.NoError(t, os.Symlink(target, path))
	require.NoError(t, writeRequest(path, []byte("/usr/bin/gosentinel\x00proxy\x00/a b.conf\x00--master\x00proxy\x00--sentinel-pass\x00\x00")))
	text, err := os.ReadFile(target)
	require.NoError(t, err)
	require.Equal(t, "unchanged", string(text), "root follows no link in the service's directory")

	args, err := takeRequest(path)
	require.NoError(t, err)
	require.Equal(t, []string{"/a b.conf", "--master", "proxy", "--sentinel-pass", ""}, args)
	_, err = takeRequest(path)
	require.ErrorIs(t, err, fs.ErrNotExist)

	require.NoError(t, writeRequest(path, []byte("/bin/sh\x00wrapper\x00")))
	_, err = takeRequest(path)
	require.ErrorContains(t, err, "check ExecStart")
}

// Rule: M-69.
func TestReloadSignalsOnlyTheMainProcess(t *testing.T) {
	main := exec.CommandContext(t.Context(), "sleep", "60")
	require.NoError(t, main.Start())
	t.Setenv("MAINPID", strconv.Itoa(main.Process.Pid))
	require.NoError(t, ExecReload(t.Context(), "absent"))
	require.EqualError(t, main.Wait(), "signal: hangup")

	t.Setenv("MAINPID", "")
	require.ErrorContains(t, ExecReload(t.Context(), "absent"), "run systemctl reload gosentinel-proxy@absent.service")
}
