package serverd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func readText(t *testing.T, text string) (*Settings, error) {
	path := filepath.Join(t.TempDir(), "redis.conf")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return ReadSettings([]string{"redis-server", path, "--bind", "127.0.0.1"})
}

// Rule: M-70.
func TestRemovingAuthenticationNeedsARestart(t *testing.T) {
	for _, tc := range []struct{ running, edited, want string }{
		{"requirepass a\nuser app on >b", "", "requirepass"},
		{"requirepass a", "requirepass a\nREQUIREPASS ''", "requirepass"},
		{"requirepass a", "requirepass a\nuser default on nopass", "requirepass"},
		{"user default off\nuser app on >b", "", "user default"},
		{"user default on >a", "user default on >a nopass", "user default"},
		{"user app on >a", "user app on nopass", "user app"},
		{"tls-cert-file a", "tls-cert-file a\ntls-auth-clients optional", "tls-auth-clients"},
		{"requirepass a", "requirepass b", ""},
		{"", "requirepass a", ""},
		{"user app on >a", "", ""},
		{"user default on >a", "user default on nopass >b", ""},
		{"user default on >a", "user default off nopass", ""},
		{"requirepass a\nuser default on nopass", "requirepass a\nuser default on nopass +ping", ""},
	} {
		running, err := readText(t, tc.running)
		require.NoError(t, err)
		edited, err := readText(t, tc.edited)
		require.NoError(t, err)
		change := edited.compare(running, func(...string) (any, error) { return nil, nil })
		require.Equal(t, tc.want, strings.Join(change.Restart, ","), "%+v", tc)
	}
}

// Rule: M-70.
func TestEmptiedFileGetsTimeToBeFilled(t *testing.T) {
	r := reloader{seenAt: time.Now(), fileSizes: map[string]int{"users": 9, "unused": 0}}
	emptied := &serverConfig{fileSizes: map[string]int{"users": 0}}
	require.True(t, r.awaitsContent(emptied))
	require.False(t, r.awaitsContent(&serverConfig{fileSizes: map[string]int{"users": 1, "unused": 0}}))
	r.seenAt = r.seenAt.Add(-emptyFileGrace)
	require.False(t, r.awaitsContent(emptied))
}

// Rule: M-10.
func TestConfigurationSizeLimit(t *testing.T) {
	_, err := readText(t, strings.Repeat("#", maxConfigBytes))
	require.NoError(t, err)
	_, err = readText(t, strings.Repeat("#", maxConfigBytes+1))
	require.ErrorContains(t, err, "limit of 2 MiB")
	_, err = readText(t, strings.Repeat("\n", maxConfigLines-1))
	require.NoError(t, err)
	_, err = readText(t, strings.Repeat("\n", maxConfigLines))
	require.ErrorContains(t, err, "limit of 100000 lines")
}
