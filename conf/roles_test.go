package conf

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: K-6.4a, R-23.
func TestRuntimeRoles(t *testing.T) {
	d := deploy(t, "role changed +ping", "role deleted +ping", "role same +ping", "user changed on role=changed")
	runtime := deploy(t, "role changed +info", "role default +ping", "role same +ping", "user changed on role=changed").users
	d.users = runtime
	require.NotContains(t, d.save(), "same")
	d.restart()
	require.Equal(t, runtime, d.users)

	running := d.Config
	d.edit("role changed +role", "role deleted +ping", "role same +ping", "user changed on role=changed").restart()
	require.Contains(t, d.users, "role changed resetchannels -@all +role")
	require.Contains(t, logText(d.Config), "replaces the run-time value of ACL role 'changed'")
	reload, err := NewReload(running, d.Config)
	require.NoError(t, err)
	require.Equal(t, []string{"changed"}, reload.Roles)
	require.Empty(t, reload.Users)
}

// Rule: K-6.4a.
func TestEditOfRolesCannotPreventTheStart(t *testing.T) {
	d := deploy(t, "role given +ping", "role deleted +info")
	d.users = deploy(t, "role given +ping", "user runtime on role=given").users
	d.edit("role deleted +info", "user configured on role=deleted").restart()
	require.Subset(t, d.users, []string{"role given resetchannels -@all", "role deleted resetchannels -@all +info"})
	require.Contains(t, logText(d.Config), "the role now grants nothing")

	d.edit("user configured on role=typo").restart()
	require.Contains(t, d.Users.MissingRoles(), "typo", "an invalid config file stays an error")
}

// Rule: C-85, K-6.4a.
func TestRewriteKeepsTheLinesOfValkey92(t *testing.T) {
	kept := []string{"role r resetchannels -@all +ping -@pathhash", "user u on resetchannels -@all -acl|digest role=r",
		"rdbcompression lz4", "cluster-replica-no-failover if-empty", "maxmemory-scripts 5%", "io-threads-client-types master normal"}
	old := lines(append(kept, "role dropped +ping")...)
	cfg, err := Load(newMemHost(map[string]string{mainFile: old}), Checks{}, Input{File: mainFile})
	require.NoError(t, err)
	require.Empty(t, cfg.Log)
	cfg.Users.Remove("role", "dropped")
	next := string(Rewrite([]byte(old), cfg.Values, cfg.userLines(), cfg.State))
	for _, line := range kept {
		require.Contains(t, next, line+"\n")
	}
	require.NotContains(t, next, "dropped")
}

// Valkey 9.2 writes this size with a unit, which Valkey 9.1 rejects.
//
// Rule: C-85.
func TestCommandLogSizeIsWrittenInBytes(t *testing.T) {
	old := lines("commandlog-reply-larger-than 2mb")
	cfg, err := Load(newMemHost(map[string]string{mainFile: old}), Checks{}, Input{File: mainFile})
	require.NoError(t, err)
	require.Contains(t, string(Rewrite([]byte(old), cfg.Values, nil, cfg.State)), "commandlog-reply-larger-than 2097152\n")
}
