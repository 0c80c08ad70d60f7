package synchronous

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// streamGroup runs Redis 6.2, and has the key "kept" and a stream with a pending entry. Its Sentinels
// have only the permissions that the security guide gives them.
func streamGroup(t *testing.T, downAfter time.Duration) (*group, *proxy) {
	t.Helper()
	g := newGroup(t, fixture.BedOf(t, fixture.Server(t, "redis-6.2")), testbed.ClusterOptions{DownAfter: downAfter, Lines: []string{modeOn}})
	guide, err := os.ReadFile("../../docs/guides/security.md")
	require.NoError(t, err)
	user := regexp.MustCompile(`sentinel on >example-sentinel-secret .*`).Find(guide)
	for _, server := range g.Redis {
		do(t, server, strings.Fields("ACL SETUSER "+string(user))...)
	}
	for _, s := range g.Sentinels {
		do(t, s, "SENTINEL", "SET", g.Name, "auth-user", "sentinel", "auth-pass", "example-sentinel-secret")
	}
	p := g.proxy(t)
	p.awaitWritable(t)
	for _, command := range []string{"SET kept 1", "XGROUP CREATE jobs workers 0 MKSTREAM", "XADD jobs * n 1", "XREADGROUP GROUP workers w STREAMS jobs >"} {
		do(t, p, strings.Fields(command)...)
	}
	return g, p
}

// rereadPending makes Redis 6.2 send its replicas an EXEC without a MULTI.
func rereadPending(t *testing.T, p *proxy) {
	t.Helper()
	c := p.client(t)
	for _, command := range []string{"MULTI", "XREADGROUP GROUP workers w STREAMS jobs 0", "EXEC"} {
		do(t, c, strings.Fields(command)...)
	}
}

// Rule: SY-29.
func TestGroupRecoversFromACommandThatAllReplicasReject(t *testing.T) {
	t.Parallel()
	g, p := streamGroup(t, neverDown)
	fullSyncs := infoNumber(t, g.Redis[0], "sync_full:")
	rereadPending(t, p)
	g.awaitCLI(t, 1, "the Sentinels force a full sync", "status")

	g.awaitMode(t, "active", 3)
	p.awaitWritable(t)
	require.Equal(t, fullSyncs+2, infoNumber(t, g.Redis[0], "sync_full:"), "each replica takes one")
	for _, server := range g.Redis {
		awaitKeys(t, server, "kept")
	}
}

// Rule: SY-29.
func TestMasterCrashDuringARepairKeepsTheData(t *testing.T) {
	t.Parallel()
	g, p := streamGroup(t, 3*time.Second)
	master := g.Redis[0]
	do(t, master, "CONFIG", "SET", "repl-diskless-sync", "yes")
	do(t, master, "CONFIG", "SET", "repl-diskless-sync-delay", "600")
	rereadPending(t, p)
	awaitReply(t, master, "state=wait_bgsave", "INFO", "replication")
	master.Kill()

	// Nothing shows that the rejected command was harmless, so the operator decides.
	g.awaitCLI(t, 1, "failover mm --force", "status")
	for _, replica := range g.Redis[1:] {
		require.Equal(t, "1", do(t, replica, "GET", "kept").Str)
	}
	fixture.Until(t, time.Minute, func() error { // an automatic attempt may be in progress
		_, err := g.Sentinels[0].Do("SENTINEL", "FAILOVER", g.Name, "FORCE")
		return err
	})
	p.awaitWritable(t)
	require.Equal(t, "1", do(t, p, "GET", "kept").Str)
}
