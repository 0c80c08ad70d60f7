package differential

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gosentinel/internal/testkit/testbed"
)

// preloadedKeys is the number of keys that each client has at the start.
const preloadedKeys = 500

// client sets new keys and deletes its oldest ones. Read its keys only after it has stopped.
type client struct {
	*testbed.Writer
	name    string
	route   route
	stored  []string // acknowledged and not deleted, oldest first
	skipped []string // the same, but missing when their deletion was due
	deleted []string
	// partitionedKeys are those that it set or deleted while isPartitioned was true.
	partitionedKeys map[string]bool
	isPartitioned   *atomic.Bool
}

func (g *group) addClients() {
	g.clients = []*client{{name: "sticky"}, {name: "follower"}}
	for k := range g.haproxyClients {
		g.clients = append(g.clients, &client{name: fmt.Sprintf("plain%d", k), route: viaHAProxy})
	}
	for k := range g.proxyClients {
		g.clients = append(g.clients, &client{name: fmt.Sprintf("proxied%d", k), route: viaProxy})
	}
	for _, c := range g.clients {
		c.partitionedKeys, c.isPartitioned = map[string]bool{}, &g.isPartitioned
	}
}

func (c *client) preload(master *testbed.Redis) error {
	command := []string{"MSET"}
	for k := range preloadedKeys {
		key := fmt.Sprintf("%s:old%d", c.name, k)
		c.stored = append(c.stored, key)
		command = append(command, key, "1")
	}
	_, err := master.Do(command...)
	return err
}

func (c *client) write(conn *testbed.Client, number int) (int, error) {
	if number%deleteEvery == 0 && len(c.stored) > 0 {
		return c.deleteOldest(conn)
	}
	key := fmt.Sprintf("%s:%d", c.name, number)
	if _, err := conn.Do("SET", key, "1"); err != nil {
		return 0, err
	}
	c.stored = append(c.stored, key)
	c.partitionedKeys[key] = c.isPartitioned.Load()
	return 1, nil
}

func (c *client) deleteOldest(conn *testbed.Client) (int, error) {
	key := c.stored[0]
	removed, err := conn.Do("DEL", key)
	if isErrorReply(err) {
		return 0, err
	}
	c.stored = c.stored[1:]
	if err != nil {
		return 0, err // the outcome is unknown, so the key may or may not exist
	}
	c.deleted = append(c.deleted, key)
	c.partitionedKeys[key] = c.isPartitioned.Load()
	if removed.Int == 0 {
		return 1, c.skipMissing(conn)
	}
	return 1, nil
}

// skipMissing advances to the oldest key that exists. Deleting lost keys would hide their loss, and a
// group that has lost all old keys could never show a returned one.
func (c *client) skipMissing(conn *testbed.Client) error {
	if len(c.stored) == 0 {
		return nil
	}
	values, err := conn.Do(append([]string{"MGET"}, c.stored...)...)
	if err != nil {
		return err
	}
	for _, value := range values.Elems {
		if value.Str != "" {
			break
		}
		c.skipped = append(c.skipped, c.stored[0])
		c.stored = c.stored[1:]
	}
	return nil
}

func isErrorReply(err error) bool {
	return testbed.Attempt{Err: err}.Refused()
}

func (c *client) start(o testbed.WriterOptions) {
	o.Key = c.name
	o.Pace = time.Second / writesPerSecond
	o.RetryPace = 2 * o.Pace
	c.Writer = testbed.StartWriter(o)
}

// startSticky queries the Sentinels only after an error, as redis-py does.
func (c *client) startSticky(g *group) {
	connect := func() (*testbed.Client, error) {
		master, err := g.announcedUp()
		if err != nil {
			return nil, err
		}
		return testbed.Connector(master.Addr(), time.Second)()
	}
	c.start(testbed.WriterOptions{Connect: connect, Write: c.write})
}

// startFollower also reconnects when the Sentinels announce another master, as Jedis and go-redis do.
func (c *client) startFollower(g *group) {
	const writesPerQuery = writesPerSecond / 4
	var connected *testbed.Redis
	connect := func() (*testbed.Client, error) {
		master, err := g.announced()
		if err != nil {
			return nil, err
		}
		connected = master
		return testbed.Connector(master.Addr(), time.Second)()
	}
	write := func(conn *testbed.Client, number int) (int, error) {
		if number%writesPerQuery == 0 {
			master, err := g.announced()
			if err == nil && master != connected {
				return 0, errors.New("the Sentinels announce another master")
			}
		}
		return c.write(conn, number)
	}
	c.start(testbed.WriterOptions{Connect: connect, Write: write})
}

// startPlain reconnects only when its connection ends, like a client without Sentinel support.
func (c *client) startPlain(addr string) {
	c.start(testbed.WriterOptions{Connect: testbed.Connector(addr, patience), Write: c.write, KeepConnection: isErrorReply})
}

func (g *group) startClients() error {
	g.clients[0].startSticky(g)
	g.clients[1].startFollower(g)
	if g.haproxyClients+g.proxyClients == 0 {
		return nil
	}
	startEndpoint := g.startHAProxy
	if g.proxyClients > 0 {
		startEndpoint = g.startProxy
	}
	addr, err := startEndpoint()
	if err != nil {
		return err
	}
	for _, c := range g.clients[2:] {
		c.startPlain(addr)
	}
	return nil
}

func (g *group) startProxy() (string, error) {
	addr := fmt.Sprintf("%s:%d", g.bed.IP(200), g.bed.Port())
	args := []string{g.bed.Programs.Ours, "proxy", "--listen", addr, "--master", masterName, "--sentinel"}
	for _, s := range g.Sentinels {
		args = append(args, s.Addr())
	}
	if g.sentinelPassword != "" {
		args = append(args, "--sentinel-pass", g.sentinelPassword)
	}
	_, err := g.bed.Program("proxy", args...)
	return addr, err
}

// haproxyConfig keeps HAProxy's defaults: two checks mark a server up, and three mark it down.
const haproxyConfig = `global
  nbthread 1
  maxconn 100
listen master
  bind %s
  mode tcp
  timeout connect 4s
  timeout check 2s
  timeout client 5m
  timeout server 5m
  option tcp-check
  tcp-check send "INFO replication\r\n"
  tcp-check expect string role:master
`

func (g *group) startHAProxy() (string, error) {
	addr := fmt.Sprintf("%s:%d", g.bed.IP(200), g.bed.Port())
	config := fmt.Appendf(nil, haproxyConfig, addr)
	for _, server := range g.Redis {
		config = fmt.Appendf(config, "  server %s %s check inter 1s %s\n", server.Name, server.Addr(), g.haproxyOptions)
	}
	path := filepath.Join(g.bed.Dir, "haproxy.cfg")
	if err := os.WriteFile(path, config, 0o644); err != nil {
		return "", err
	}
	haproxy, err := g.bed.Program("haproxy", "haproxy", "-db", "-f", path)
	if err != nil {
		return "", err
	}
	return addr, poll(patience, func() error {
		if strings.Count(haproxy.Tail(wholeLog), " is DOWN") < g.replicas {
			return errors.New("HAProxy still routes to a replica")
		}
		return nil
	})
}

func (b *base) stopClients() {
	for _, c := range b.clients {
		if c.Writer != nil {
			c.Abort()
		}
	}
}

func (b *base) clientsWrite() error {
	for _, c := range b.clients {
		if len(c.AcknowledgedSince(time.Now().Add(-shortestPause))) == 0 {
			return fmt.Errorf("client %s does not write at %s; its history is:\n%s", c.name, time.Now().Format(logTime), c.history())
		}
	}
	return nil
}

// history lists each change of the client's server or error.
func (c *client) history() string {
	var text strings.Builder
	previous := ""
	for _, attempt := range c.Attempts() {
		state := attempt.Server + " OK"
		if attempt.Err != nil {
			state = attempt.Server + " " + attempt.Err.Error()
		}
		if state != previous {
			fmt.Fprintln(&text, attempt.End.Format(logTime), state)
		}
		previous = state
	}
	return text.String()
}

func (c *client) withoutPartitioned(keys []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return c.partitionedKeys[key] })
}

// finalKeys returns nil if the Sentinels still announce a master that a rollout has removed.
func (g *group) finalKeys() (map[string]bool, error) {
	if _, err := g.announced(); err != nil && g.platform == pods {
		return nil, nil
	}
	exists := map[string]bool{}
	return exists, poll(patience, func() error {
		master, err := g.announced()
		if err != nil {
			return err
		}
		keys, err := master.Do("KEYS", "*")
		for _, key := range testbed.Texts(keys) {
			exists[key] = true
		}
		return err
	})
}

// measure stops the clients, and compares their keys with those of the announced master.
func (g *group) measure(begin time.Time) (outcome, error) {
	observed := span{begin, time.Now()}
	g.stopClients()
	result := outcome{converged: g.converged() == nil}
	exists, err := g.finalKeys()
	if err != nil {
		return result, fmt.Errorf("read the master's keys: %w", err)
	}
	for _, c := range g.clients {
		stored := append(c.skipped, c.stored...)
		if exists == nil {
			stored = nil // the group has no master, which its outage shows
		}
		result.routes[c.route].add(stored, c.deleted, exists, pausesOf(c.AcknowledgedSince(begin), observed))
		result.outsidePartitions[c.route].add(c.withoutPartitioned(stored), c.withoutPartitioned(c.deleted), exists, nil)
		result.hasClients[c.route] = true
	}
	// D-8 extends the wait if the best copy is empty, which here needs a group without persistence.
	limit := g.failoverTimeout
	if g.persistence == noPersistence {
		limit = max(limit, 30*time.Second)
	}
	var logs []string
	for _, sentinel := range g.Sentinels {
		if !sentinel.Running() {
			return result, fmt.Errorf("%s has exited", sentinel.Name)
		}
		logs = append(logs, sentinel.Tail(wholeLog))
	}
	result.failovers = g.failovers()
	result.lostWrites = g.LostWrites()
	// Each start logs this line. A rollout starts Sentinels late, so none of them has seen the whole run.
	result.isWitnessed = g.platform != pods && slices.ContainsFunc(logs, func(log string) bool { return strings.Count(log, "Sentinel ID is") == 1 })
	result.waits = bestCopyWaits(logs, limit, g.absences)
	result.rerouting = haproxyDelays(logs)
	return result, nil
}
