package proxy

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// shardTags has a hash tag for each of a cluster's three shards. Tests that run in both modes
// use {b}, which is always on deployment.master.
var shardTags = []string{"{b}", "{c}", "{a}"}

// deployment is a proxy in front of a master with one Sentinel, or of a cluster of three shards.
type deployment struct {
	*door
	bed     *testbed.Bed
	cluster bool
	// shards has each shard's servers, the initial master first.
	shards   [][]*testbed.Redis
	sentinel *testbed.Sentinel
	backend  []string // the proxy options that name the servers
	env      []string // further environment variables for withProxy
	users    *atomic.Int64
}

// inBothModes runs test in master mode and in cluster mode, in parallel. replicas has the number of
// replicas of each shard; master mode uses the first.
func inBothModes(t *testing.T, replicas [3]int, test func(*testing.T, *deployment), serverLines ...string) {
	t.Run("master", func(t *testing.T) {
		t.Parallel()
		test(t, deployMaster(t, replicas[0], serverLines...))
	})
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		test(t, deployCluster(t, replicas, serverLines...))
	})
}

// deployMaster sets a long down-after, so that a busy machine or a paused server causes no failover.
func deployMaster(t *testing.T, replicas int, serverLines ...string) *deployment {
	d := &deployment{bed: fixture.Bed(t), shards: make([][]*testbed.Redis, 1), users: new(atomic.Int64)}
	options := testbed.RedisOptions{Lines: serverLines}
	for i := range 1 + replicas {
		r, err := d.bed.Redis("redis"+strconv.Itoa(i), options)
		require.NoError(t, err)
		d.shards[0] = append(d.shards[0], r)
		options.Master = d.master()
	}
	for _, r := range d.shards[0][1:] {
		fixture.Until(t, patience, func() error { return r.Follows(d.master().Addr()) })
	}
	var err error
	d.sentinel, err = d.bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{
		fmt.Sprintf("sentinel monitor mm 127.0.0.1 %d 1", d.master().Port), "sentinel down-after-milliseconds mm 60000",
	}})
	require.NoError(t, err)
	fixture.Until(t, patience, func() error { return d.sentinel.Sees("mm", replicas, 0) })
	d.backend = []string{"--master", "mm", "--sentinel", d.sentinel.Addr()}
	return d.withProxy(t, "--threads", "1")
}

func deployCluster(t *testing.T, replicas [3]int, serverLines ...string) *deployment {
	d := &deployment{bed: fixture.Bed(t), cluster: true, shards: make([][]*testbed.Redis, 3), users: new(atomic.Int64)}
	// Redis would otherwise move a spare replica to a shard that has none.
	serverLines = append([]string{"cluster-allow-replica-migration no"}, serverLines...)
	options := testbed.RedisClusterOptions{Places: []testbed.Place{{IP: "127.0.0.1"}}, NodeTimeout: time.Minute, Lines: serverLines}
	for _, n := range replicas {
		options.Layout = append(options.Layout, make([]int, 1+n))
	}
	c, err := d.bed.RedisCluster(options)
	require.NoError(t, err)
	for _, n := range c.Nodes {
		d.shards[n.Shard] = append(d.shards[n.Shard], n.Redis)
	}
	d.backend = []string{"--cluster", d.shards[0][0].Addr(), d.shards[1][0].Addr()}
	return d.withProxy(t, "--threads", "1")
}

// withProxy returns the same servers behind another proxy, which ends with the test.
func (d *deployment) withProxy(t *testing.T, options ...string) *deployment {
	t.Helper()
	port := strconv.Itoa(d.bed.Port())
	addr, other := net.JoinHostPort("127.0.0.1", port), *d
	other.door = &door{fixture.ProxyWithEnv(t, d.bed, d.env, "proxy"+port, addr, slices.Concat(d.backend, options, []string{"--hold", longest})...), addr}
	t.Cleanup(other.Kill)
	_, err := other.client(t).Do("DEL", "{b}ready") // waits for the topology and the first lease
	require.True(t, err == nil || strings.HasPrefix(err.Error(), "NOAUTH"), err)
	return &other
}

func (d *deployment) master() *testbed.Redis { return d.shards[0][0] }

func (d *deployment) masters() (masters []*testbed.Redis) {
	for _, shard := range d.shards {
		masters = append(masters, shard[0])
	}
	return masters
}

func (d *deployment) before(major, minor int) bool {
	return d.bed.Programs.Release.Before(major, minor)
}

// onServers runs a command directly on every server.
func (d *deployment) onServers(t *testing.T, command string, args ...string) {
	t.Helper()
	for _, r := range slices.Concat(d.shards...) {
		onServer(t, r, command, args...)
	}
}

// configure changes a setting on every server until the test ends.
func (d *deployment) configure(t *testing.T, name, value string) {
	t.Helper()
	former := testbed.Texts(must(t)(d.master().Do("CONFIG", "GET", name)))[1]
	d.onServers(t, "CONFIG SET", name, value)
	t.Cleanup(func() { d.onServers(t, "CONFIG SET", name, former) })
}

// addUser creates a user with the password "pw" and all permissions except those that rules remove.
func (d *deployment) addUser(t *testing.T, rules string) string {
	t.Helper()
	name := "user" + strconv.FormatInt(d.users.Add(1), 10)
	d.onServers(t, "ACL SETUSER "+name+" on >pw ~* &* +@all "+rules)
	return name
}

func (d *deployment) connect(t *testing.T) *wireClient {
	t.Helper()
	return dialWire(t, d.addr)
}

func (d *deployment) login(t *testing.T, user string) *wireClient {
	t.Helper()
	c := d.connect(t)
	c.expect("OK", "AUTH", user, "pw")
	return c
}

// awaitBlocked waits until the master has n blocked connections of a user.
func (d *deployment) awaitBlocked(t *testing.T, user string, n int) {
	t.Helper()
	awaitConnections(t, d.master(), n, func(c map[string]string) bool { return c["user"] == user && strings.Contains(c["flags"], "b") })
}

// replicate waits until all replicas of the first shard have the master's writes.
func (d *deployment) replicate(t *testing.T) {
	t.Helper()
	c, n := dialWire(t, d.master().Addr()), strconv.Itoa(len(d.shards[0])-1)
	c.expect("OK", "SET {b}replicated 1")
	c.expect(n, "WAIT", n, "0")
}

// switchover promotes the first shard's only replica. flags are for SENTINEL FAILOVER.
func (d *deployment) switchover(t *testing.T, flags ...string) {
	t.Helper()
	former, next := d.shards[0][0], d.shards[0][1]
	d.replicate(t)
	if d.cluster {
		require.NoError(t, testbed.TakeOver(next, former, patience))
		onServer(t, former, "CLIENT UNPAUSE") // Redis 6.2 would apply no writes for another 10 s
	} else {
		must(t)(d.sentinel.Do(append([]string{"SENTINEL", "FAILOVER", "mm"}, flags...)...))
		fixture.Until(t, patience, func() error { return former.Follows(next.Addr()) })
	}
	d.shards[0][0], d.shards[0][1] = next, former
}

// onServer runs a command that must succeed directly on a server.
func onServer(t *testing.T, r *testbed.Redis, command string, args ...string) string {
	t.Helper()
	c := dialWire(t, r.Addr())
	defer c.conn.Close()
	if r.Pass != "" {
		c.expect("OK", "AUTH", r.Pass)
	}
	got := c.do(command, args...)
	require.False(t, strings.HasPrefix(got, "-"), "%s on %s: %s", command, r.Name, got)
	return got
}

// awaitConnections waits until exactly n of a server's connections match.
func awaitConnections(t *testing.T, r *testbed.Redis, n int, match func(fields map[string]string) bool) {
	t.Helper()
	fixture.Until(t, replyPatience, func() error {
		list := onServer(t, r, "CLIENT LIST")
		if got := len(slices.DeleteFunc(parseClientList(list), func(c map[string]string) bool { return !match(c) })); got != n {
			return fmt.Errorf("%d connections match, want %d:\n%s", got, n, list)
		}
		return nil
	})
}

func parseClientList(list string) (clients []map[string]string) {
	for line := range strings.Lines(list) {
		fields := map[string]string{}
		for field := range strings.FieldsSeq(line) {
			name, value, _ := strings.Cut(field, "=")
			fields[name] = value
		}
		clients = append(clients, fields)
	}
	return clients
}

// infoNumber returns a numeric field of INFO.
func infoNumber(c *wireClient, field string) int {
	c.t.Helper()
	n, err := strconv.Atoi(reply.InfoFields(c.do("INFO"))[field])
	require.NoError(c.t, err, field)
	return n
}

// numbered returns n names that begin with prefix.
func numbered(prefix string, n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("%s%036d", prefix, i))
	}
	return names
}
