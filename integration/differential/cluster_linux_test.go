package differential

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gosentinel/integration/disk"
	"gosentinel/integration/netns"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

const (
	clusterName   = "shop"
	diskMegabytes = 256
	// A large shard has paddingKeys more keys, and takes shardSaveTime to save them.
	paddingKeys   = 2000
	shardSaveTime = 8 * time.Second
)

// hashTags has one tag in the slots of each shard.
var hashTags = []string{"{b}", "{c}", "{a}"}

// shardedCluster is a Redis Cluster with the files of gosentinel init --shards 3. A plain one runs only the servers.
type shardedCluster struct {
	base
	scope                  *runScope
	isPlain, hasLargeShard bool

	network   *netns.Network
	hosts     []*host
	shards    []*shard // the first is the target of all events
	tls       *tls.Config
	passwords map[string]string // by user

	stopManaging func()
}

// shard has two nodes, and one client that runs the workload.
type shard struct {
	hashTag         string
	master, replica *node // the roles at the start
	data            *workload.Data
}

func (s *shard) nodes() []*node { return []*node{s.master, s.replica} }

type node struct {
	cluster *shardedCluster
	host    *host
	shard   int // from 1
	service *service
	admin   *testbed.Client // nil until the next command
}

func (n *node) port() int      { return 7000 + n.shard }
func (n *node) addr() string   { return fmt.Sprintf("%s:%d", n.host.IP, n.port()) }
func (n *node) config() string { return fmt.Sprintf("%s/s%d.conf", n.host.configDir, n.shard) }

func newShardedCluster(t testing.TB, bed *testbed.Bed, p plan, isPlain bool) *shardedCluster {
	return &shardedCluster{
		base: base{bed: bed}, scope: &runScope{TB: t}, isPlain: isPlain, hasLargeShard: p.hasLargeShard,
		passwords: map[string]string{}, stopManaging: func() {},
	}
}

func (c *shardedCluster) nodes() (all []*node) {
	for _, s := range c.shards {
		all = append(all, s.nodes()...)
	}
	return all
}

func (c *shardedCluster) setUp() error {
	for _, stage := range []func() error{c.createHosts, c.generate, c.launch, c.form, c.awaitReady, c.pad} {
		if err := stage(); err != nil {
			return err
		}
	}
	c.startClients()
	for _, client := range c.clients {
		// Two seconds of writes let everysec sync the padding, and the Sentinels see it.
		if err := client.AwaitProgress(2*writesPerSecond, patience); err != nil {
			return err
		}
	}
	return c.shards[0].master.has("role", "master")
}

// createHosts places the nodes as init does: each host has one master, and the previous host's replica.
func (c *shardedCluster) createHosts() error {
	network, err := takeNetwork()
	if err != nil {
		return err
	}
	c.network = network
	for k, stack := range network.Hosts {
		c.hosts = append(c.hosts, &host{
			Host: stack, network: network, configDir: filepath.Join(c.bed.Dir, clusterName, stack.IP), isUp: true,
			disk: disk.New(c.scope, filepath.Join(c.bed.Dir, fmt.Sprint("disk", k+1)), disk.Ext4, diskMegabytes),
		})
	}
	for k, tag := range hashTags {
		c.shards = append(c.shards, &shard{
			hashTag: tag, data: workload.NewInSlot(tag),
			master:  &node{cluster: c, host: c.hosts[k], shard: k + 1},
			replica: &node{cluster: c, host: c.hosts[(k+1)%hostCount], shard: k + 1},
		})
	}
	return nil
}

// generate runs init, and moves the paths in its files into the test bed.
func (c *shardedCluster) generate() error {
	args := []string{"init", clusterName, "--dir", filepath.Join(c.bed.Dir, clusterName), "--shards", fmt.Sprint(len(c.shards))}
	for _, h := range c.hosts {
		args = append(args, h.IP)
	}
	if out, err := exec.Command(c.bed.Programs.Ours, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("init: %w: %s", err, out)
	}
	if err := c.readCredentials(c.hosts[0].configDir); err != nil {
		return err
	}
	var errs []error
	for _, h := range c.hosts {
		relocate := strings.NewReplacer("/etc/gosentinel/"+clusterName, h.configDir,
			"/var/lib/gosentinel/"+clusterName, h.disk.Dir, "/var/lib/gosentinel-server/"+clusterName, h.disk.Dir+"/data")
		files, err := filepath.Glob(h.configDir + "/*.conf")
		errs = append(errs, err)
		for _, file := range files {
			errs = append(errs, editFile(file, relocate.Replace))
		}
		if c.isPlain {
			errs = append(errs, editFile(h.configDir+"/server.conf", c.withSupervisorSettings))
		}
	}
	for _, n := range c.nodes() {
		errs = append(errs, os.MkdirAll(fmt.Sprintf("%s/data/s%d", n.host.disk.Dir, n.shard), 0o700))
		if c.hasLargeShard && n.shard == 1 {
			errs = append(errs, editFile(n.config(), func(text string) string { return text + "rdb-key-save-delay " + saveDelay(shardSaveTime) + "\n" }))
		}
	}
	return errors.Join(errs...)
}

// saveDelay returns the rdb-key-save-delay with which saving the padding takes that long.
func saveDelay(takes time.Duration) string { return fmt.Sprint((takes / paddingKeys).Microseconds()) }

func editFile(path string, edit func(string) string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return os.WriteFile(path, []byte(edit(string(text))), 0o600)
}

func (c *shardedCluster) readCredentials(dir string) error {
	for _, user := range []string{"admin", "app", "replica", "sentinel"} {
		text, err := os.ReadFile(filepath.Join(dir, user+".pass"))
		if err != nil {
			return err
		}
		c.passwords[user] = strings.TrimSpace(string(text))
	}
	certificate, err := tls.LoadX509KeyPair(dir+"/tls.crt", dir+"/tls.key")
	if err != nil {
		return err
	}
	ca, err := os.ReadFile(dir + "/ca.crt")
	c.tls = &tls.Config{Certificates: []tls.Certificate{certificate}, RootCAs: x509.NewCertPool()}
	c.tls.RootCAs.AppendCertsFromPEM(ca)
	return err
}

// withSupervisorSettings adds what the supervisor gives its server: passwords and replication buffers.
func (c *shardedCluster) withSupervisorSettings(config string) string {
	for user, password := range c.passwords {
		config = strings.Replace(config, "\nuser "+user+" on ", "\nuser "+user+" on >"+password+" ", 1)
	}
	buffers := membership.BuffersFor(0)
	return fmt.Sprintf("repl-backlog-size %d\nclient-output-buffer-limit replica %d 0 0\nmasterauth %s\n%s",
		buffers.Backlog, buffers.ReplicaOutput, c.passwords["replica"], config)
}

// formingFile lets the supervisors start nodes without data. apply keeps it until the cluster has formed.
func (c *shardedCluster) formingFile() string { return filepath.Join(c.bed.Dir, "forming") }

// launch runs the commands of the systemd units.
func (c *shardedCluster) launch() (err error) {
	if err := os.WriteFile(c.formingFile(), []byte("version 1\n"), 0o600); err != nil {
		return err
	}
	programs := c.bed.Programs
	for k, h := range c.hosts {
		if c.isPlain {
			break
		}
		if _, err := h.addService(c.bed, fmt.Sprint("sentinel-host", k+1), true, programs.Ours, h.configDir+"/sentinel.conf"); err != nil {
			return err
		}
	}
	for _, n := range c.nodes() {
		argv := []string{programs.Redis, n.config()}
		if !c.isPlain {
			argv = append([]string{
				programs.Ours, "server", "--profile", n.host.configDir + "/supervisor.conf", "--master", fmt.Sprintf("%s/s%d", clusterName, n.shard),
				"--http", fmt.Sprint("127.0.0.1:", 18000+n.shard), "--forming-file", c.formingFile(), "--",
			}, argv...)
		}
		name := fmt.Sprintf("s%d-host%d", n.shard, slices.Index(c.hosts, n.host)+1)
		if n.service, err = n.host.addService(c.bed, name, false, argv...); err != nil {
			return err
		}
	}
	c.manageServices()
	return nil
}

func (c *shardedCluster) manageServices() {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(restartDelay / 20) {
			for _, h := range c.hosts {
				if err := h.restartExited(); err != nil {
					c.scope.Errorf("%s: %v", c.label, err)
				}
			}
		}
	})
	c.stopManaging = func() {
		cancel()
		running.Wait()
	}
}

// form assigns the slots and the replicas, as apply does.
func (c *shardedCluster) form() error {
	for _, n := range c.nodes() {
		if err := poll(patience, func() error { return n.run("PING") }); err != nil {
			return err
		}
	}
	var errs []error
	for k, s := range c.shards {
		first, next := k*cluster.Slots/len(c.shards), (k+1)*cluster.Slots/len(c.shards)
		errs = append(errs, s.master.run("CLUSTER", "SET-CONFIG-EPOCH", fmt.Sprint(k+1)),
			s.master.run("CLUSTER", "ADDSLOTSRANGE", fmt.Sprint(first), fmt.Sprint(next-1)))
	}
	nodes := c.nodes()
	for k, n := range nodes {
		for _, other := range nodes[:k] {
			errs = append(errs, n.run("CLUSTER", "MEET", other.host.IP, fmt.Sprint(other.port())))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return concurrently(c.shards, func(s *shard) error {
		id, err := s.master.do("CLUSTER", "MYID")
		if err != nil {
			return err
		}
		return s.master.withSettings(map[string]string{"repl-diskless-sync-delay": "0"}, func() error {
			if err := poll(patience, func() error { return s.replica.run("CLUSTER", "REPLICATE", id.Str) }); err != nil {
				return err
			}
			return s.replica.await("master_link_status", "up")
		})
	})
}

func (c *shardedCluster) awaitReady() error {
	if err := poll(patience, c.converged); err != nil {
		return err
	}
	for _, n := range c.nodes() {
		if err := errors.Join(n.await("aof_rewrite_scheduled", "0"), n.await("aof_rewrite_in_progress", "0")); err != nil {
			return err
		}
	}
	for _, h := range c.hosts {
		h.disk.Sync()
		if c.isPlain {
			continue
		}
		argv := append(h.Wrapper(), c.bed.Programs.Ours, "ready", "--wait", patience.String(), "--profile", h.configDir+"/profile")
		if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s is not ready: %w: %s", h.IP, err, out)
		}
	}
	return os.Remove(c.formingFile())
}

func (c *shardedCluster) pad() error {
	if !c.hasLargeShard {
		return nil
	}
	padding := []string{"MSET"}
	for k := range paddingKeys {
		padding = append(padding, fmt.Sprint(c.shards[0].hashTag, "padding", k), "1")
	}
	return c.shards[0].master.run(padding...)
}

func (c *shardedCluster) close() (err error) {
	c.stopClients()
	c.stopManaging()
	for _, n := range c.nodes() {
		n.disconnect()
	}
	for _, h := range c.hosts {
		for _, s := range h.services {
			killAll(testbed.SuspendTree(s.PID()))
			s.Kill()
		}
		if !h.unplugged {
			err = errors.Join(err, c.network.Unplug(h.Host))
		}
	}
	c.scope.end()
	if c.network != nil && err == nil {
		idleNetworks <- c.network
	}
	return err
}

func (c *shardedCluster) dial(addr, user string, timeout time.Duration) (*testbed.Client, error) {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: timeout}, "tcp", addr, c.tls)
	if err != nil {
		return nil, err
	}
	client := testbed.NewClient(conn)
	client.Timeout = timeout
	return client, client.Login(user, c.passwords[user])
}

// do runs a command as the administrator. It keeps the connection, because polling would spend a core on TLS handshakes.
func (n *node) do(command ...string) (v resp.Value, err error) {
	const timeout = 5 * time.Second
	if n.admin != nil {
		if v, err = n.admin.Do(command...); err == nil || isErrorReply(err) {
			return v, err
		}
		n.disconnect()
	}
	conn, err := n.cluster.dial(n.addr(), "admin", timeout)
	if err != nil {
		return v, err
	}
	n.admin = conn
	return conn.Do(command...)
}

func (n *node) disconnect() {
	if n.admin != nil {
		n.admin.Close()
		n.admin = nil
	}
}

func (n *node) run(command ...string) error {
	if _, err := n.do(command...); err != nil {
		return fmt.Errorf("%.60q on %s: %w", command[:min(len(command), 3)], n.service.Name, err)
	}
	return nil
}

func (n *node) info() (reply.Fields, error) {
	v, err := n.do("INFO")
	return reply.InfoFields(v.Str), err
}

// has checks a field of INFO.
func (n *node) has(field, want string) error {
	info, err := n.info()
	if err == nil && info[field] != want {
		return fmt.Errorf("%s of %s is %q, not %q", field, n.service.Name, info[field], want)
	}
	return err
}

func (n *node) await(field, want string) error {
	return poll(patience, func() error { return n.has(field, want) })
}

// withSettings changes settings only while work runs.
func (n *node) withSettings(settings map[string]string, work func() error) error {
	change, restore := []string{"CONFIG", "SET"}, []string{"CONFIG", "SET"}
	for name, value := range settings {
		previous, err := n.do("CONFIG", "GET", name)
		if err != nil {
			return err
		}
		change, restore = append(change, name, value), append(restore, testbed.Texts(previous)...)
	}
	if err := n.run(change...); err != nil {
		return err
	}
	return errors.Join(work(), n.run(restore...))
}

// owner returns the node that claims a shard's slots in the highest epoch, or nil.
func (s *shard) owner() (owner *node) {
	var newest uint64
	for _, n := range s.nodes() {
		if n.host.unplugged {
			continue
		}
		table, err := n.do("CLUSTER", "NODES")
		if err != nil {
			continue
		}
		self, _, err := cluster.ParseSelf(table.Str)
		if err == nil && self.Owns() && self.Epoch >= newest {
			owner, newest = n, self.Epoch
		}
	}
	return owner
}

// converged checks that each shard has one master, and that every node on a running host serves or replicates.
func (c *shardedCluster) converged() error {
	for _, s := range c.shards {
		owner := s.owner()
		if owner == nil {
			return fmt.Errorf("shard %d has no master", s.master.shard)
		}
		for _, n := range s.nodes() {
			if n.host.unplugged {
				continue
			}
			if err := errors.Join(n.host.servicesRun(), n.worksWith(owner)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (n *node) worksWith(owner *node) error {
	state, err := n.do("CLUSTER", "INFO")
	if err != nil {
		return err
	}
	if reply.InfoFields(state.Str)["cluster_state"] != "ok" {
		return fmt.Errorf("%s reports that the cluster is down", n.service.Name)
	}
	if n == owner {
		return nil
	}
	return errors.Join(n.has("master_host", owner.host.IP), n.has("master_link_status", "up"))
}

func (c *shardedCluster) awaitRecovery(limit time.Duration) error {
	return c.awaitStable(limit, c.converged)
}

var nodePromotion = regexp.MustCompile(`Failover election won|Taking over the (master|primary)`)

func (c *shardedCluster) failovers() int {
	return len(nodePromotion.FindAllString(c.bed.Logs(wholeLog), -1))
}
