package synchronous

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// Rule: SY-3, SY-5, SY-6.
func TestCrashWhileReplicationStalls(t *testing.T) {
	tier.Quick(t)
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: 2 * time.Second, Lines: []string{modeOn}})
	master, p := g.Redis[0], g.proxy(t)
	l := startLoad(t, p)
	direct, err := master.Dial()
	require.NoError(t, err)
	defer direct.Close()
	direct.Timeout = patience // the default is too short for the large value on a busy machine
	resume := pause(t, g.Redis[1:]...)
	// This overflows the socket buffers, so that later writes never leave the master.
	do(t, direct, "SET", "filler", strings.Repeat("x", 24<<20))
	awaitBarriers(t, master)
	master.Kill()
	resume()
	l.awaitProgress(t)
	l.finish(t)
	require.Zero(t, do(t, p, "EXISTS", "filler").Int, "the stall has lost the end of the stream")
}

// Rule: SY-8, SY-10, SY-11, SY-13.
func TestMasterRestartsEmpty(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: neverDown, Lines: []string{modeOn}})
	master, l := g.Redis[0], startLoad(t, g.proxy(t))
	master.Kill()
	text, err := os.ReadFile(master.Conf)
	require.NoError(t, err)
	text = append(text, "dbfilename empty.rdb\nreplicaof 127.0.0.1 "+strconv.Itoa(g.bed.Port())+"\n"...)
	require.NoError(t, os.WriteFile(master.Conf, text, 0o644))
	require.NoError(t, master.Up())
	_, err = g.Agree(master, patience)
	require.NoError(t, err, "the failover does not wait for down-after")
	l.awaitProgress(t)
	g.awaitMode(t, "active", 3)
	l.finish(t)
}

// Rule: SY-1, SY-7, SY-8, SY-9, SY-12.
func TestPlannedChangesUnderLoad(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: neverDown})
	p := g.proxy(t, "--threads", "3", "--drain", "60000", "--control", "unix:"+filepath.Join(g.bed.Dir, "control"))
	l := startLoad(t, p)
	blocked := p.exchange(t).send("BLPOP jobs 0")
	subscriber := p.exchange(t).send("SUBSCRIBE news").expect("*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n")

	g.setReplicas(t, 1)
	g.awaitMode(t, "active", 3)
	fixture.Logged(t, p.Process, "synchronous mode is on")
	l.awaitProgress(t)

	joined, err := g.bed.Redis("joined", testbed.RedisOptions{Master: g.Redis[0]})
	require.NoError(t, err)
	g.Redis = append(g.Redis, joined)
	g.awaitMode(t, "active", 4)
	l.awaitProgress(t)

	successor, err := g.bed.Program(g.proxyName(), p.Argv...)
	require.NoError(t, err)
	require.True(t, p.Wait(patience), "the hot restart does not finish")
	require.Zero(t, p.ExitCode())
	p.Process = successor
	l.awaitProgress(t)

	do(t, g.Sentinels[0], "SENTINEL", "FAILOVER", g.Name)
	_, err = g.Agree(g.Redis[0], patience)
	require.NoError(t, err)
	require.NoError(t, g.Settle(patience))
	g.awaitMode(t, "active", 4)
	l.awaitProgress(t)

	g.setReplicas(t, 0)
	g.awaitMode(t, "off", 0)
	fixture.Logged(t, p.Process, "synchronous mode is off")
	l.awaitProgress(t)
	require.Empty(t, l.finish(t))
	do(t, p, "RPUSH", "jobs", "job")
	blocked.expect("*2\r\n$4\r\njobs\r\n$3\r\njob\r\n")
	do(t, p, "PUBLISH", "news", "x")
	subscriber.expect("*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\nx\r\n")
}

// Rule: SY-5, SY-12, SY-14, K-2.27.
func TestBlockedFailoverNeedsForce(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: 2 * time.Second, Lines: []string{modeOn}})
	p, s := g.proxy(t, "--hold", "500"), g.Sentinels[0]
	master, missing, survivor := g.Redis[0], g.Redis[1], g.Redis[2]
	p.awaitWritable(t)
	awaitKeys(t, survivor, "writable")
	master.Kill() // first, so that the other member cannot leave the group
	missing.Kill()
	g.awaitMode(t, "blocked", 1)

	reason := missing.Addr() + " is not responding"
	require.Regexp(t, "^NOREPLICAS .* FORCE ", awaitError(t, p, reason, "SET", "key", "1"))
	require.Regexp(t, "^NOGOODSLAVE ", awaitError(t, s, reason, "SENTINEL", "FAILOVER", g.Name))
	require.Error(t, survivor.IsMaster())

	do(t, s, "SENTINEL", "FAILOVER", g.Name, "FORCE")
	promoted, err := g.Agree(master, patience)
	require.NoError(t, err)
	require.Same(t, survivor, promoted)
	fixture.Logged(t, s.Process, "acknowledged writes may be lost")
	awaitError(t, p, "NOREPLICAS", "SET", "key", "1")

	require.NoError(t, missing.Up())
	p.awaitWritable(t)
}

// Rule: SY-2.
func TestRecordSurvivesResetAndRestart(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), testbed.ClusterOptions{Kinds: oneSentinel, DownAfter: neverDown, Lines: []string{modeOn, "sentinel state-config-file state.conf"}})
	s := g.Sentinels[0]
	for _, row := range do(t, s, "SENTINEL", "SETTINGS").Elems {
		require.NotContains(t, testbed.Texts(row), "gosentinel-sync-record")
	}
	// The Sentinel can know a member that is down only from its record. It stays a member while
	// the master does not respond.
	resume := pause(t, g.Redis[0])
	g.Redis[2].Kill()
	members := func() []string {
		var addresses []string
		for _, m := range field(do(t, s, "SENTINEL", "SYNC", g.Name), "members").Elems {
			addresses = append(addresses, field(m, "address").Str)
		}
		return addresses
	}
	all := []string{g.Redis[0].Addr(), g.Redis[1].Addr(), g.Redis[2].Addr()}
	do(t, s, "SENTINEL", "RESET", g.Name)
	require.ElementsMatch(t, all, members())
	s.Kill()
	require.NoError(t, s.Up())
	require.ElementsMatch(t, all, members())
	resume()
	g.proxy(t).awaitWritable(t)
}
