package proxyd

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: P-5.
func TestUnixListenerMode(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	for configured, want := range map[fs.FileMode]fs.FileMode{0: 0o760, 0o666: 0o666, 0o600: 0o600} {
		path := filepath.Join(t.TempDir(), "s")
		f, err := Listen("unix:"+path, configured)
		require.NoError(t, err)
		f.Close()
		info, err := os.Stat(path)
		require.NoError(t, err)
		require.Equal(t, want, info.Mode().Perm())
	}
}

// Rule: P-5, P-95, P-100.
func TestListenerOptions(t *testing.T) {
	const base = "listen 1\ncluster db:1\n"
	set, problems := Read("f", base+"unixsocketperm 0640\nidle-timeout 5m\nread-only-listen 2", nil)
	require.Empty(t, problems)
	require.Equal(t, fs.FileMode(0o640), set.SocketMode)
	require.Equal(t, 5*time.Minute, set.IdleTimeout)
	for line, want := range map[string]string{
		"unixsocketperm 680":     "expected octal permissions",
		"unixsocketperm 1777":    "expected octal permissions",
		"idle-timeout 300":       "a number without a unit is milliseconds",
		"tls-read-only-listen 2": "tls-read-only-listen needs tls-cert-file and tls-key-file",
	} {
		_, problems = Read("f", base+line, nil)
		require.Len(t, problems, 1, line)
		require.Contains(t, problems[0].Message, want)
	}
}
