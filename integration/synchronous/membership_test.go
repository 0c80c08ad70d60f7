package synchronous

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/wire/resp"
)

// steady is a synchronous group whose master is replaced only on request.
var steady = testbed.ClusterOptions{Kinds: oneSentinel, DownAfter: neverDown, Lines: []string{modeOn}}

// isValidMember reports whether the first Sentinel counts a server for a failover.
func (g *group) isValidMember(t *testing.T, server *testbed.Redis) bool {
	t.Helper()
	members := field(do(t, g.Sentinels[0], "SENTINEL", "SYNC", g.Name), "members").Elems
	return slices.ContainsFunc(members, func(m resp.Value) bool {
		return field(m, "address").Str == server.Addr() && field(m, "state").Str == "valid"
	})
}

// switchTo moves the master with a coordinated failover. It repeats a request that the Sentinel
// refuses, or whose election times out on a busy host.
func (g *group) switchTo(t *testing.T, from, to *testbed.Redis) {
	t.Helper()
	s := g.Sentinels[0]
	lostElections := func() int { return strings.Count(s.Tail(1<<20), "-failover-abort-not-elected") }
	lostBefore, accepted := 0, false
	fixture.Until(t, patience, func() error {
		if to.IsMaster() == nil {
			return nil
		}
		lost := lostElections()
		if !accepted || lost > lostBefore {
			_, err := s.Do("SENTINEL", "FAILOVER", g.Name, "COORDINATED", "TO", to.Host, strconv.Itoa(to.Port), "TIMEOUT", "20000")
			lostBefore, accepted = lost, err == nil
			if err != nil {
				return err
			}
		}
		return to.IsMaster()
	})
	promoted, err := g.Agree(from, patience)
	require.NoError(t, err)
	require.Same(t, to, promoted)
}

// restart kills a server and starts it with further arguments.
func restart(t *testing.T, server *testbed.Redis, args ...string) {
	t.Helper()
	server.Kill()
	server.Argv = append(server.Argv, args...)
	require.NoError(t, server.Up())
}

// Rule: SY-8.
func TestReplicaJoinsOnlyAfterItsFileIsRewritten(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), steady)
	p, replica := g.proxy(t), g.Redis[2]
	do(t, p, "MSET", "a", "1", "b", "2", "c", "3", "d", "4")
	// The rewrite after the full sync takes 4 s.
	restart(t, replica, "--appendonly", "yes", "--dbfilename", "none.rdb", "--rdb-key-save-delay", "1000000")

	sawRewrite := false
	fixture.Until(t, patience, func() error {
		valid := g.isValidMember(t, replica)
		linked := replica.Follows(g.Redis[0].Addr()) == nil
		rewriting := linked && infoNumber(t, replica, "aof_rewrite_in_progress:") == 1
		require.False(t, valid && rewriting, "it is a member while its file lacks the data")
		sawRewrite = sawRewrite || rewriting
		if !sawRewrite || !valid {
			return fmt.Errorf("rewrite seen: %v, member: %v", sawRewrite, valid)
		}
		return nil
	})
}

// Rule: SY-16.
func TestFailoverWorksAfterAMemberHasStopped(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), steady)
	master, stopped := g.Redis[0], g.Redis[2]
	l := startLoad(t, g.proxy(t))
	stopped.Kill()
	fixture.Until(t, patience, func() error {
		members := field(do(t, g.Sentinels[0], "SENTINEL", "SYNC", g.Name), "members").Elems
		if len(members) != 2 {
			return fmt.Errorf("the group has %d members", len(members))
		}
		return nil
	})

	restart(t, master, "--dbfilename", "none.rdb", "--replicaof", "127.0.0.1", strconv.Itoa(g.bed.Port()))
	_, err := g.Agree(master, patience)
	require.NoError(t, err)
	l.awaitProgress(t)
	l.finish(t)
}

// Rule: SY-15.
func TestRollingUpgradeLeavesOutTheOlderServer(t *testing.T) {
	t.Parallel()
	upgradeInTurn(t, false)
}

// Rule: SY-15, G-81.
func TestUpgradedServerRejoinsDuringMaintenance(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	upgradeInTurn(t, true)
}

func upgradeInTurn(t *testing.T, inMaintenance bool) {
	newer := fixture.Server(t, "redis-8")
	g := newGroup(t, fixture.BedOf(t, fixture.Server(t, "redis-7.0")), steady)
	p, older := g.proxy(t), g.Redis[0]
	upgrade := func(server *testbed.Redis) {
		server.Argv[0] = newer.Redis
		restart(t, server)
		fixture.Until(t, patience, func() error {
			info, err := server.Do("INFO", "server")
			if err != nil {
				return err // repointing a server disconnects its clients
			}
			members := field(do(t, g.Sentinels[0], "SENTINEL", "SYNC", g.Name), "members").Elems
			if !slices.ContainsFunc(members, func(m resp.Value) bool { return strings.Contains(info.Str, field(m, "runid").Str) }) {
				return fmt.Errorf("%s has not rejoined", server.Name)
			}
			return nil
		})
		g.awaitMode(t, "active", 3)
	}
	upgrade(g.Redis[1])
	upgrade(g.Redis[2])
	g.switchTo(t, older, g.Redis[1])

	p.awaitWritable(t)
	members := field(do(t, g.Sentinels[0], "SENTINEL", "SYNC", g.Name), "members").Elems
	require.Len(t, members, 2, "a write was confirmed while the older server was a member")
	require.False(t, g.isValidMember(t, older))

	// The older server skips this command, and its snapshot would allow a partial sync.
	do(t, p, "HSETEX", "skipped", "FIELDS", "1", "field", "value")
	do(t, p, "SET", "later", "1")
	awaitKeys(t, older, "later")
	fixture.Until(t, patience, func() error { // a former master's clients are disconnected
		_, err := older.Do("SAVE")
		return err
	})
	if inMaintenance {
		do(t, g.Sentinels[0], "SENTINEL", "MAINTENANCE", g.Name, "ON", "3600")
	}
	g.Sentinels[0].Kill()
	require.NoError(t, g.Sentinels[0].Up())
	upgrade(older)
	require.EqualValues(t, 1, do(t, older, "EXISTS", "skipped").Int, "it has joined without the command that it skipped")
}

// Rule: SY-16.
func TestMemberLeavesUntilItsFileIsRewritten(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), steady)
	master, replica := g.Redis[0], g.Redis[2]
	do(t, g.proxy(t), "MSET", "a", "1", "b", "2", "c", "3", "d", "4")
	do(t, replica, "CONFIG", "SET", "appendonly", "yes")
	fixture.Until(t, patience, func() error { return rewriteEnded(t, replica) })
	do(t, replica, "CONFIG", "SET", "rdb-key-save-delay", "1500000")

	c, err := replica.Dial()
	require.NoError(t, err)
	defer c.Close()
	do(t, c, "MULTI")
	do(t, c, "REPLICAOF", "NO", "ONE")
	do(t, c, "REPLICAOF", master.Host, strconv.Itoa(master.Port))
	do(t, c, "EXEC")
	fixture.Until(t, patience, func() error {
		if replica.Follows(master.Addr()) != nil || rewriteEnded(t, replica) == nil || g.isValidMember(t, replica) {
			return errors.New("the replica has not left during the rewrite that follows its full sync")
		}
		return nil
	})
	g.awaitMode(t, "active", 3)
	require.NoError(t, rewriteEnded(t, replica))
}

func rewriteEnded(t *testing.T, server *testbed.Redis) error {
	t.Helper()
	if infoNumber(t, server, "aof_rewrite_in_progress:")+infoNumber(t, server, "aof_rewrite_scheduled:") > 0 {
		return errors.New(server.Name + " is rewriting its append-only file")
	}
	return nil
}

// Rule: SY-3.
func TestReplicaWithAMembersAddressConfirmsNothing(t *testing.T) {
	t.Parallel()
	g := pair(t, fixture.Bed(t))
	master, member := g.Redis[0], g.Redis[1]
	p := g.proxy(t, "--hold", "1000")
	p.awaitWritable(t)
	lines := []string{"replica-priority 0", "replica-announce-port " + strconv.Itoa(member.Port)}
	twin, err := g.bed.Redis("twin", testbed.RedisOptions{Master: master, Lines: lines})
	require.NoError(t, err)
	awaitKeys(t, twin, "writable")
	p.awaitWritable(t)

	pause(t, member)
	_, err = p.Do("SET", "key", "1")
	require.Error(t, err)
}

// Rule: G-24, SY-10.
func TestSwitchoverEndsThePauseAndIsNoOutage(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: neverDown, Lines: []string{modeOn}})
	former := g.Redis[0]
	do(t, former, "CONFIG", "SET", "slowlog-max-len", "100000")
	do(t, former, "CONFIG", "SET", "slowlog-log-slower-than", "0")
	g.switchTo(t, former, g.Redis[1])
	g.awaitMode(t, "active", 3)

	require.NotContains(t, g.Sentinels[0].Tail(1<<20), "+sdown master")
	var duringPause string
	fixture.Until(t, patience, func() error {
		executed := executedCommands(t, former)
		lastPause := max(0, strings.LastIndex(executed, "CLIENT PAUSE"))
		var ended bool
		duringPause, _, ended = strings.Cut(executed[lastPause:], "CLIENT UNPAUSE")
		if !ended {
			return errors.New("the former master has not received CLIENT UNPAUSE")
		}
		return nil
	})
	// A pause holds PUBLISH, so one that was executed shows that the pause had expired.
	require.NotContains(t, duringPause, "PUBLISH")
}

// executedCommands returns a server's slow log, one command per line and the oldest first.
func executedCommands(t *testing.T, server *testbed.Redis) string {
	t.Helper()
	var entries resp.Value
	fixture.Until(t, patience, func() (err error) { // a role change disconnects all clients
		entries, err = server.Do("SLOWLOG", "GET", "100000")
		return err
	})
	var text strings.Builder
	for _, entry := range slices.Backward(entries.Elems) {
		for _, word := range entry.Elems[3].Elems {
			text.WriteString(word.Str + " ")
		}
		text.WriteString("\n")
	}
	return text.String()
}

// Rule: SY-14.
func TestDiskErrorsAreNamedInsteadOfForce(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: fixture.ShortDownAfter, Kinds: oneSentinel, Lines: []string{modeOn}})
	for _, server := range slices.Backward(g.Redis) {
		// A snapshot cannot be renamed to a directory.
		snapshot := filepath.Join(filepath.Dir(server.Conf), "dump.rdb")
		require.NoError(t, os.RemoveAll(snapshot))
		require.NoError(t, os.Mkdir(snapshot, 0o755))
		do(t, server, "CONFIG", "SET", "save", "3600 1")
		do(t, server, "BGSAVE")
	}
	err := awaitError(t, g.proxy(t, "--hold", "500"), "replies to PING with MISCONF", "GET", "key")
	require.NotContains(t, err.Error(), "FORCE")
}
