package serverd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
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

// Rule: M-50.
func TestReloadSendsOnlyWhatHasChanged(t *testing.T) {
	needServer(t)
	const same = "\ntimeout 9\n"
	h := newHost(t)
	h.start(same + "user old on >a")
	h.poll("")
	h.edit(same + "maxmemory-samples 7\ndatabases 4\nuser new on >b")
	require.Empty(t, h.reloadFailure())
	require.Equal(t, []string{"CONFIG SET maxmemory-samples 7"}, h.server.distinct("CONFIG"))
	require.Equal(t, []string{"ACL SETUSER new reset on >b", "ACL DELUSER old"}, h.server.distinct("ACL"))
	require.Equal(t, []string{"databases"}, h.reloader.status.Restart)
}

// Rule: M-50, M-70.
func TestIncompleteOrInvalidFileChangesNothing(t *testing.T) {
	needServer(t)
	h := newHost(t)
	const common = "include users.conf\nrequirepass a\n"
	h.write("users.conf", "user app on >b")
	h.start(common)
	h.poll("")
	h.edit("include users.conf\ntimeout 9")
	require.Contains(t, h.reloadFailure(), "never turns authentication off")
	h.edit(common + "timeout 9\nhunter2")
	require.Contains(t, h.reloadFailure(), "rejects its configuration")
	require.Zero(t, h.reloader.failedAt, "only an edit can help, so no retry is due")
	h.write("users.conf", "")
	h.edit(common)
	require.NotEqual(t, h.reloader.seen, h.reloader.processed, "the reload must stay pending")
	require.Empty(t, h.server.commands("CONFIG SET"))
	require.Empty(t, h.server.commands("ACL"))
}

// Rule: M-13, M-26.
func TestChangedPasswordsAreSentOnceReloadsAreAllowed(t *testing.T) {
	h := newHost(t)
	h.write("master.pass", "old")
	h.options.Passwords = []PasswordFile{{Path: h.path("master.pass")}}
	h.options.OverdueBackup = func() (string, string) { return "is overdue", "" }
	h.start("")
	h.write("master.pass", "hunter2")
	h.server.set("CONFIG SET", resp.Err("ERR unknown command 'CONFIG', with args beginning with: 'hunter2'"))
	follow := func() {
		for range 2 {
			h.reloader.polledAt = time.Time{}
			h.followFiles(t.Context())
		}
	}
	follow()
	require.Empty(t, h.server.commands("CONFIG"))
	h.mayReload.Store(true)
	follow()
	require.Equal(t, []string{"CONFIG SET masterauth hunter2"}, h.server.distinct("CONFIG"))
	h.register(t.Context())
	require.Contains(t, h.sentinels[0].condition("reload-rejected"), "the server rejects the new")
	require.Equal(t, "is overdue", h.sentinels[0].condition("backup-overdue"))
	require.NotContains(t, h.reloadFailure()+h.log.String(), "hunter2")
}

// Rule: M-50.
func TestEditedRoleNeedsARestart(t *testing.T) {
	const before = "role old +get\nuser a on >p role=old\nuser b on >p"
	for edit, want := range map[string]string{
		"role old +get\nrole new +set\nuser a on >p role=new\nuser b on >p +get": "role,user a",
		"role old +get\nuser a on >p\nuser b on >p role=old":                     "",
	} {
		running, err := readText(t, before)
		require.NoError(t, err)
		edited, err := readText(t, edit)
		require.NoError(t, err)
		change := edited.compare(running, func(...string) (any, error) { return nil, nil })
		require.Equal(t, want, strings.Join(change.Restart, ","))
		require.Contains(t, change.Live, "user b")
	}
}
