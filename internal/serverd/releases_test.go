package serverd

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/acl"
	"gosentinel/internal/syntax"
)

// Rule: M-10, M-14.
func TestServerFilesOfReleasesOpen(t *testing.T) {
	paths, err := filepath.Glob("../../testdata/releases/*/group/*/server.conf")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		dir := filepath.Dir(path)
		o := Options{Argv: []string{"redis-server", path}}
		for _, user := range []string{"admin", "app", "replica", "sentinel"} {
			o.Passwords = append(o.Passwords, PasswordFile{User: user, Path: filepath.Join(dir, user+".pass")})
		}
		s, err := newSupervisor(o)
		require.NoError(t, err, path)
		require.Equal(t, syntax.Address{Host: strings.ReplaceAll(filepath.Base(dir), "_", ":"), Port: 6379}, s.address)
		require.Len(t, s.config.tlsFiles(), 3)
		_, rules := s.config.findUser("default")
		require.False(t, acl.ReadServerUser(rules).CanLogIn())
		require.True(t, acl.ReadServerUser(rules).Unrestricted(), "the server could not replay its transactions")
	}
}
