package serverd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func withPasswordFile(t *testing.T, user, passwords string) (*supervisor, error) {
	dir := t.TempDir()
	config, secret := filepath.Join(dir, "redis.conf"), filepath.Join(dir, "user.pass")
	require.NoError(t, os.WriteFile(config, []byte("bind 127.0.0.1\nuser app on +@all\n"), 0o600))
	require.NoError(t, os.WriteFile(secret, []byte(passwords), 0o600))
	return newSupervisor(Options{Argv: []string{"redis-server", config}, Passwords: []PasswordFile{{User: user, Path: secret}}})
}

// Rule: M-10.
func TestUnusablePasswordFilePreventsStartup(t *testing.T) {
	for _, user := range []string{"app", "default", ""} {
		_, err := withPasswordFile(t, user, "\n")
		require.ErrorContains(t, err, "user.pass", user)
	}
	_, err := withPasswordFile(t, "typo", "plain-text")
	require.ErrorContains(t, err, `user "typo" has a password file, but no user line`)
}

// Rule: M-10.
func TestOnlyMasterauthReachesTheServerInPlainText(t *testing.T) {
	for _, user := range []string{"app", "default", ""} {
		s, err := withPasswordFile(t, user, "plain-text")
		require.NoError(t, err)
		require.Equal(t, user == "", strings.Contains(strings.Join(s.config.lines, "\n"), "plain-text"), user)
		require.NotContains(t, strings.Join(s.config.arguments("127.0.0.1"), " "), "plain-text")
	}
}

// Rule: M-10.
func TestEachSupervisorHasItsOwnPassword(t *testing.T) {
	first, err := withPasswordFile(t, "app", "same")
	require.NoError(t, err)
	second, err := withPasswordFile(t, "app", "same")
	require.NoError(t, err)
	require.NotEqual(t, first.control.password, second.control.password)
}
