package production

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
)

// script runs commands as root in a writable directory.
func (h *host) script(commands ...string) string {
	h.site.t.Helper()
	h.Write("var/tmp/script", strings.Join(commands, "\n"), 0o600)
	return h.run("cd /var/tmp && bash -e script")
}

// Rule: M-42, M-48.
func TestBackupGuideOnABadDay(t *testing.T) {
	tier.Nightly(t)
	s := newGroup(t)
	h, dead := s.hosts[0], s.hosts[2]
	s.writer.Stop()
	h.script("gosentinel backup mymaster backup.rdb")
	s.run(h.admin("6380", "SET today 1"))
	require.Equal(t, "OK\n", s.run(h.admin("6380", "WIPEDB")))
	requireAllData := func() {
		require.NoError(t, s.writer.Verify(patience))
		require.Equal(t, "1\n", s.run(h.admin("6380", "GET today")))
	}

	dead.CutPower()
	require.Contains(t, h.script("! gosentinel restore mymaster backup.rdb --yes"), "A host is dead")
	h.script(s.commands("A host is dead")...)
	// The guide names both changes: for a restore since the flush, and for a renamed command.
	adapt := strings.NewReplacer("appendonlydir", "$(cd /var/lib/gosentinel-server/mymaster && ls -d before-restore-*/)", "flushdb", "wipedb")
	h.script(adapt.Replace(strings.Join(s.commands("Recover from a mistaken flush"), "\n")) + " --yes")
	requireAllData()
	dead.Boot()
	s.awaitReady(s.hosts[:3]...)
	s.requireEverywhere("GET today", "1")

	survivor := s.hosts[1]
	each([]*host{dead, h}, (*host).CutPower)
	require.Contains(t, survivor.script(s.block("The group is down", 1)...), "may lack")
	each([]*host{dead, h}, (*host).Install, (*host).Boot)
	survivor.script(s.block("The group is down", 2)...)
	s.run(apply)
	survivor.script(s.block("The group is down", 3)...)
	requireAllData()
}

// Rule: M-43.
func TestImportFromLoopbackOnAReplica(t *testing.T) {
	tier.Nightly(t)
	s := newGroup(t)
	s.writer.Stop()
	h := s.hosts[1]
	require.NotEqual(t, h, s.master())
	const command = "gosentinel import mymaster redis://127.0.0.1:7000 --yes --replace"
	h.script("systemd-run /opt/bin/redis-server --bind 127.0.0.1 --port 7000 --dir /var/tmp",
		"until /opt/bin/redis-cli -p 7000 SET moved yes; do sleep 0.1; done", command, command+" --finish")
	s.requireEverywhere("GET moved", "yes")
}
