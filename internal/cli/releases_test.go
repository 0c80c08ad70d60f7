package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/timeline"
)

func releasedGroupFiles(t *testing.T, pattern string) []string {
	paths, err := filepath.Glob("../../testdata/releases/*/group/" + pattern)
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	return paths
}

// Rule: M-22.
func TestProfilesOfReleasesOpen(t *testing.T) {
	for pattern, user := range map[string]string{"*[._]*/profile": "admin", "clients/profile": "viewer", "*/supervisor.conf": "server"} {
		for _, path := range releasedGroupFiles(t, pattern) {
			r, c := parsedReach(t, "--profile "+path)
			login, err := r.options(c)
			require.NoError(t, err, path)
			password, err := os.ReadFile(filepath.Join(filepath.Dir(path), user+".pass"))
			require.NoError(t, err)
			require.Equal(t, []string{user, strings.TrimSpace(string(password))}, []string{login.User, login.Password}, path)
			require.Equal(t, []string{"192.0.2.1:26379", "b.test:26379", "[2001:db8::3]:26379"}, r.addresses())
			require.NotNil(t, login.TLS, path)
			require.Equal(t, filepath.Join(filepath.Dir(path), "ca.crt"), r.caFile)
		}
	}
}

// Rule: M-22.
func TestSupervisorOptionsOfReleasesOpen(t *testing.T) {
	for _, path := range releasedGroupFiles(t, "*/supervisor.conf") {
		c := serverCommand()
		acceptCommonForms(c)
		require.NoError(t, c.ParseFlags([]string{"--profile", path}))
		_, err := applyProfile(c)
		require.NoError(t, err)
		for flag, want := range map[string]string{
			"master":          "main",
			"http":            "127.0.0.1:16379",
			"masterauth-file": "DIR/replica.pass",
			"user-pass-file":  "[admin=DIR/admin.pass,app=DIR/app.pass,replica=DIR/replica.pass,sentinel=DIR/sentinel.pass]",
		} {
			require.True(t, c.Flags().Changed(flag), flag)
			require.Equal(t, strings.ReplaceAll(want, "DIR", filepath.Dir(path)), c.Flag(flag).Value.String())
		}
	}
}

// Rule: M-84.
func TestJournalOptionsOfReleasesOpen(t *testing.T) {
	paths, err := filepath.Glob("../../testdata/releases/*/applied/host/supervisor.conf")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		c := serverCommand()
		acceptCommonForms(c)
		require.NoError(t, c.ParseFlags([]string{"--profile", path}))
		_, err := applyProfile(c)
		require.NoError(t, err)
		o := serverOptions{journalAge: c.Flag("journal").Value.String(), journalSize: c.Flag("journal-size").Value.String()}
		require.NoError(t, o.completeJournal())
		require.Equal(t, timeline.Limits{Age: 24 * time.Hour, Bytes: 4 << 30}, o.Journal, path)
	}
}
