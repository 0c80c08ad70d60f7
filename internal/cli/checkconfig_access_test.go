package cli

import (
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// publicDir returns a temporary directory that every user can enter.
func publicDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.Chmod(filepath.Dir(dir), 0o755))
	require.NoError(t, os.Chmod(dir, 0o755))
	return dir
}

// otherUser returns an unprivileged user that does not own the test's files.
func otherUser() string {
	const unprivileged = "nobody"
	if current, err := user.Current(); err == nil && current.Username == unprivileged {
		return "daemon"
	}
	return unprivileged
}

// Rule: O-75.
func TestCheckConfigChecksTheAccessOfTheUser(t *testing.T) {
	dir := publicDir(t)
	require.NoError(t, os.Mkdir(filepath.Join(dir, "closed"), 0o700))
	for name, mode := range map[string]fs.FileMode{"public": 0o644, "private": 0o700, "closed/public": 0o644} {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, []byte("#hunter2\n"), mode))
		require.NoError(t, os.Chmod(path, mode))
	}
	require.NoError(t, os.Symlink("closed/public", filepath.Join(dir, "link")))
	const sentinel = "dir DIR\nprotected-mode yes\nsentinel monitor m 10.0.0.1 6379 2\n"
	const proxy = "listen :6380\nmaster m\nsentinel 10.0.0.1\n"
	for text, want := range map[string]string{
		sentinel + "#gosentinel requirepass-file public":            "",
		sentinel + "logfile /dev/stdout":                            "",
		sentinel + "tls-key-file private":                           "",
		sentinel + "#gosentinel requirepass-file private":           "read permission on DIR/private,",
		sentinel + "#gosentinel auth-pass-file m closed/public":     "execute permission on DIR/closed,",
		sentinel + "#gosentinel sentinel-pass-file link":            "execute permission on DIR/closed,",
		sentinel + "include private":                                "cannot read DIR/private",
		sentinel + "include closed/*.conf":                          "cannot read DIR/closed,",
		sentinel + "aclfile private":                                "cannot read DIR/private",
		sentinel + "sentinel state-config-file closed/new":          "cannot read DIR/closed/new",
		sentinel + "sentinel notification-script m private":         "cannot execute DIR/private",
		sentinel + "dir closed":                                     "cannot enter DIR/closed",
		sentinel + "logfile new.log":                                "write permission on DIR,",
		sentinel + "unixsocket s.sock":                              "cannot write to DIR,",
		sentinel + "tls-port 1\ntls-key-file private":               "cannot read DIR/private",
		sentinel + "#gosentinel proxy a sentinel-pass-file private": "cannot read DIR/private",
		proxy + "sentinel-pass-file DIR/public":                     "",
		proxy + "sentinel-pass-file DIR/private":                    "cannot read DIR/private",
	} {
		out, err := checkConfig(strings.ReplaceAll(text, "DIR", dir), "-", "--user", otherUser())
		assert.Equal(t, want != "", err != nil, "%s\n%s", text, out)
		assert.Contains(t, strings.ReplaceAll(out, dir, "DIR"), want, text)
	}
}

// Rule: C-162, C-163.
func TestCheckConfigWarnsAboutProxySettings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pass")
	require.NoError(t, os.WriteFile(path, []byte("hunter2 \n"), 0o600))
	standalone := []string{"listen :6380", "master m", "hold 10", "sentinel-pass-file " + path}
	const prefix = "\n#gosentinel proxy a "
	for _, text := range []string{
		strings.Join(standalone, "\n") + "\nsentinel 10.0.0.1",
		"sentinel monitor m 10.0.0.1 6379 2" + prefix + strings.Join(standalone, prefix),
	} {
		out, err := checkConfig(text, "-")
		require.NoError(t, err, out)
		require.Contains(t, out, "ends with a space")
		require.Contains(t, out, "hold is only 10 ms")
		require.NotContains(t, out, "hunter2")
	}
}
