package synchronous

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Rule: SY-17.
func TestProxyWithoutSentinelsReadsUntilActivation(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), testbed.ClusterOptions{Replicas: 1, Kinds: oneSentinel, DownAfter: neverDown})
	s := g.Sentinels[0]
	do(t, s, "ACL", "SETUSER", "far", "on", ">secret", "&*", "+@all")
	p := g.proxy(t, "--hold", "200", "--sentinel-user", "far", "--sentinel-pass", "secret")
	p.awaitWritable(t)
	// The proxy needs a reply from the Sentinel after it has connected to the master.
	lastPoll := time.Now().Add(2 * time.Second)
	fixture.Until(t, patience, func() error { return readUntil(t, p, lastPoll) })

	do(t, s, "ACL", "DELUSER", "far")
	afterGrace := time.Now().Add(7 * time.Second)
	fixture.Until(t, patience, func() error { return readUntil(t, p, afterGrace) })

	g.setReplicas(t, 1)
	g.awaitMode(t, "active", 2)
	awaitError(t, p, "too few Sentinels respond", "GET", "writable")
}

// readUntil returns nil once a read has succeeded after a time.
func readUntil(t *testing.T, p *proxy, end time.Time) error {
	t.Helper()
	late := time.Now().After(end)
	_, err := p.Do("GET", "writable")
	if err == nil && !late {
		return fmt.Errorf("it is too early")
	}
	return err
}

const sentinelRules = "on >secret resetchannels &__sentinel__:hello &__gosentinel__:sync +@all"

// aclGroup is a group whose Sentinel has a user of its own on the servers.
func aclGroup(t *testing.T) (g *group, setRules func(rules string)) {
	t.Helper()
	g = newGroup(t, fixture.Bed(t), testbed.ClusterOptions{Replicas: 1, Kinds: oneSentinel, DownAfter: neverDown})
	setRules = func(rules string) {
		for _, server := range g.Redis {
			do(t, server, strings.Fields("ACL SETUSER sentinel "+rules)...)
		}
	}
	setRules(sentinelRules)
	do(t, g.Sentinels[0], "SENTINEL", "SET", g.Name, "auth-user", "sentinel", "auth-pass", "secret")
	return g, setRules
}

// Rule: SY-18.
func TestPermissionsAreCheckedBeforeActivation(t *testing.T) {
	t.Parallel()
	g, setRules := aclGroup(t)
	s, addr := g.Sentinels[0], g.address()
	s.Kill()
	text, err := s.File()
	require.NoError(t, err)
	text += "#gosentinel proxy app listen " + addr + "\n#gosentinel proxy app master mm\n"
	require.NoError(t, os.WriteFile(s.Conf, []byte(text), 0o600))
	require.NoError(t, s.Up())
	p := &proxy{addr: addr}
	p.awaitWritable(t)
	require.NoError(t, g.Settle(patience))

	for _, c := range []struct{ rules, advice string }{{"-wait", "grant +wait"}, {"resetchannels &__sentinel__:hello", "grant +wait"}, {"-client", "grant +client|kill"}} {
		setRules(c.rules)
		_, err = s.Do("SENTINEL", "SET", g.Name, setting, "1")
		require.ErrorContains(t, err, c.advice)
		p.awaitWritable(t)
		setRules(sentinelRules)
	}
	g.setReplicas(t, 1)
	g.awaitMode(t, "active", 2)
	p.awaitWritable(t)
}

// Rule: SY-18.
func TestStatusShowsAProxyThatCannotConfirm(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), steady)
	master := g.Redis[0]
	do(t, master, "ACL", "SETUSER", "proxy", "on", ">secret", "resetchannels", "&__gosentinel__:sync", "+info", "+publish")
	g.proxy(t, "--master-user", "proxy", "--master-pass", "secret")
	g.awaitCLI(t, 1, "WAIT failed: NOPERM", "status")
	do(t, master, "ACL", "SETUSER", "proxy", "+wait")
	g.awaitCLI(t, 0, "ready", "status")
}

// Rule: SY-18.
func TestEarlyFlushRefusesTheSetting(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		g := newGroup(t, fixture.BedOf(t, server), testbed.ClusterOptions{Replicas: 1, Kinds: oneSentinel, DownAfter: neverDown})
		replica, supported := g.Redis[1], false
		for _, value := range []string{"flushdb", "flush-before-load"} {
			_, err := replica.Do("CONFIG", "SET", "repl-diskless-load", value)
			supported = supported || err == nil
		}
		_, err := g.Sentinels[0].Do("SENTINEL", "SET", g.Name, setting, "1")
		if supported {
			require.ErrorContains(t, err, replica.Addr()+" has repl-diskless-load")
		} else {
			require.NoError(t, err)
		}
	})
}
