package testbed

import (
	"cmp"
	"crypto/sha1"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// slots is how many hash slots a Redis Cluster has.
const slots = 16384

// RedisCluster is a Redis Cluster: shards of nodes, which stand on hosts, with a
// Sentinel on each host or none.
type RedisCluster struct {
	Name      string // as Sentinels call it
	Hosts     []*Host
	Nodes     []*Node // by shard, and there as in the layout
	Sentinels []*Sentinel
	Events    *Events

	tags  []string // by shard, for keys of it
	loads int      // that have been started
}

// Host is a machine of a RedisCluster: an address, and what runs there.
type Host struct {
	IP       string
	Nodes    []*Node
	Sentinel *Sentinel // nil if there is none

	wrapper []string
}

// Node is a redis-server in cluster mode.
type Node struct {
	*Redis
	Shard int // in which it began, from 0
	Host  *Host
	ID    string // 40 digits; "" until the node has been asked, if it began alone

	bus int // port of the cluster's own protocol
}

// Place is where a host of a RedisCluster is to be.
type Place struct {
	IP      string
	Wrapper []string // command in front of its programs
}

// ThreeHosts is a master and a replica of three shards, so that each host has a
// master and the replica of another. When one of them has died and returned,
// another holds two of the three masters.
var ThreeHosts = [][]int{{0, 2}, {1, 0}, {2, 1}}

// RedisClusterOptions say how a RedisCluster is made.
type RedisClusterOptions struct {
	Name        string        // default drx
	Layout      [][]int       // for each shard the hosts of its nodes, from 0, the master first; default ThreeHosts
	Places      []Place       // of the hosts; default: addresses of the Bed's own network
	NodeTimeout time.Duration // default 1 s
	Lines       []string      // further lines of each redis.conf
	Apart       bool          // the nodes are empty and know no peers, so that redis-cli can create the cluster

	Kinds         []Kind        // of the Sentinels, one for each of the first hosts; default none
	DownAfter     time.Duration // default LongDownAfter
	SentinelLines []string      // further lines of each sentinel.conf
}

func (o *RedisClusterOptions) fill(b *Bed) {
	if o.Name == "" {
		o.Name = "drx"
	}
	if o.Layout == nil {
		o.Layout = ThreeHosts
	}
	if o.NodeTimeout == 0 {
		o.NodeTimeout = time.Second
	}
	if o.DownAfter == 0 {
		o.DownAfter = LongDownAfter
	}
	hosts := 0
	for _, shard := range o.Layout {
		for _, h := range shard {
			hosts = max(hosts, h+1)
		}
	}
	hosts = max(hosts, len(o.Kinds))
	for i := len(o.Places); i < hosts; i++ {
		o.Places = append(o.Places, Place{IP: b.IP(1 + i)})
	}
}

// RedisCluster starts a Redis Cluster and waits until it serves, then its
// Sentinels. The nodes are m1 and s1 for the first shard, m2 and s2 for the
// second, s1b for a second replica; those of a shard have the same port if they
// stand on different hosts. It needs HasNetwork, unless Places are given.
func (b *Bed) RedisCluster(o RedisClusterOptions) (*RedisCluster, error) {
	o.fill(b)
	c := &RedisCluster{Name: o.Name, Events: &Events{}}
	for _, p := range o.Places {
		c.Hosts = append(c.Hosts, &Host{IP: p.IP, wrapper: p.Wrapper})
	}
	if err := c.addNodes(b, o); err != nil {
		return c, err
	}
	for _, n := range c.Nodes {
		if err := n.Start(); err != nil {
			return c, err
		}
	}
	for _, n := range c.Nodes {
		if err := n.Ready(); err != nil {
			return c, err
		}
	}
	if !o.Apart {
		if err := c.Settle(startPatience); err != nil {
			return c, err
		}
	}
	return c, c.addSentinels(b, o)
}

// addNodes prepares the nodes. Their files contain what an earlier run of the cluster would have left,
// so they need no CLUSTER MEET.
func (c *RedisCluster) addNodes(b *Bed, o RedisClusterOptions) error {
	for shard, hosts := range o.Layout {
		port, bus := b.nodePorts()
		for k, at := range hosts {
			name := fmt.Sprintf("m%d", shard+1)
			if k > 0 {
				name = fmt.Sprintf("s%d%s", shard+1, strings.Repeat("b", k-1))
			}
			h := c.Hosts[at]
			if slices.Contains(hosts[:k], at) {
				port, bus = b.nodePorts()
			}
			lines := []string{
				"protected-mode no", "cluster-enabled yes",
				fmt.Sprintf("cluster-node-timeout %d", o.NodeTimeout.Milliseconds()),
				"cluster-announce-ip " + h.IP,
			}
			if !b.Programs.Release.Before(7, 0) {
				// Without a source address, other nodes would see this one as 127.0.0.1.
				// Older servers always connect from their first bind address.
				lines = append(lines, fmt.Sprintf("cluster-port %d", bus), "bind-source-addr "+h.IP)
			}
			r, err := b.PrepareRedis(name, RedisOptions{Host: h.IP, Port: port, Wrapper: h.wrapper, Lines: append(lines, o.Lines...)})
			if err != nil {
				return err
			}
			n := &Node{Redis: r, Shard: shard, Host: h, bus: bus}
			if !o.Apart {
				// Masters have the smaller ids.
				n.ID = fmt.Sprintf("%02x%02x%x", k, shard, sha1.Sum([]byte(r.Conf)))[:40]
			}
			c.Nodes, h.Nodes = append(c.Nodes, n), append(h.Nodes, n)
		}
	}
	if o.Apart {
		return nil
	}
	for _, n := range c.Nodes {
		if err := os.WriteFile(filepath.Join(filepath.Dir(n.Conf), "nodes.conf"), []byte(c.table(n, len(o.Layout), b.Programs.Release)), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// nodePorts returns an unused client port and cluster bus port.
func (b *Bed) nodePorts() (port, bus int) {
	port = b.Port()
	if b.Programs.Release.Before(7, 0) {
		return port, port + busOffset
	}
	return port, b.Port()
}

// table is the nodes.conf of a node: the lines of CLUSTER NODES, and the epochs.
func (c *RedisCluster) table(of *Node, shards int, release Release) string {
	var b strings.Builder
	for _, n := range c.Nodes {
		m := c.first(n.Shard)
		flags, master, owned := "master", "-", fmt.Sprintf(" %d-%d", lowest(n.Shard, shards), lowest(n.Shard+1, shards)-1)
		if n != m {
			flags, master, owned = "slave", m.ID, ""
		}
		if n == of {
			flags = "myself," + flags
		}
		shardID := ""
		if !release.Before(7, 2) { // Valkey 9.1 crashes on SPUBLISH if its file had none
			shardID = fmt.Sprintf(",,shard-id=%x", sha1.Sum([]byte(m.ID)))
		}
		fmt.Fprintf(&b, "%s %s@%d%s %s %s 0 0 %d connected%s\n", n.ID, n.Addr(), n.bus, shardID, flags, master, n.Shard+1, owned)
	}
	fmt.Fprintf(&b, "vars currentEpoch %d lastVoteEpoch 0\n", shards)
	return b.String()
}

// lowest is the first slot of a shard of so many.
func lowest(shard, shards int) int { return (shard*slots + shards - 1) / shards }

// first is the node that began as the master of a shard.
func (c *RedisCluster) first(shard int) *Node { return c.Shard(shard)[0] }

// Shard are the nodes that began in a shard, its first master first.
func (c *RedisCluster) Shard(shard int) (nodes []*Node) {
	for _, n := range c.Nodes {
		if n.Shard == shard {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Shards is their number.
func (c *RedisCluster) Shards() int { return c.Nodes[len(c.Nodes)-1].Shard + 1 }

func (c *RedisCluster) addSentinels(b *Bed, o RedisClusterOptions) error {
	if len(o.Kinds) == 0 {
		return nil
	}
	port := b.Port()
	for i, kind := range o.Kinds {
		h := c.Hosts[i]
		seed := c.Nodes[0]
		if len(h.Nodes) > 0 {
			seed = h.Nodes[0]
		}
		s, err := b.Sentinel(fmt.Sprintf("sentinel%d", i+1), SentinelOptions{Kind: kind, Host: h.IP, Port: port, Wrapper: h.wrapper, Lines: append([]string{
			"protected-mode no", "sentinel announce-ip " + h.IP,
			fmt.Sprintf("#gosentinel cluster %s %s %d %d", o.Name, seed.Host.IP, seed.Port, len(o.Kinds)/2+1),
			fmt.Sprintf("#gosentinel cluster-set %s down-after-milliseconds %d", o.Name, o.DownAfter.Milliseconds()),
		}, o.SentinelLines...)})
		if err != nil {
			return err
		}
		c.Sentinels, h.Sentinel = append(c.Sentinels, s), s
		if err := c.Events.Follow(s); err != nil {
			return err
		}
	}
	return nil
}

// Create has redis-cli make the cluster of nodes that are Apart, as an operator
// does, and learns their ids. It knows the layout ThreeHosts only.
func (c *RedisCluster) Create(b *Bed) error {
	argv := []string{cmp.Or(b.Programs.CLI, "redis-cli"), "--cluster", "create"}
	// It spreads replicas by the order in which it meets the hosts.
	for _, name := range []string{"m1", "m3", "m2", "s1", "s3", "s2"} {
		argv = append(argv, c.Node(name).Addr())
	}
	p, err := b.Program("create", append(argv, "--cluster-replicas", "1", "--cluster-yes")...)
	if err != nil {
		return err
	}
	if !p.Wait(startPatience) || p.ExitCode() != 0 {
		return fmt.Errorf("redis-cli --cluster create: %s", p.Tail(4000))
	}
	for _, n := range c.Nodes {
		id, err := n.Do("CLUSTER", "MYID")
		if err != nil {
			return err
		}
		n.ID = id.Str
	}
	return c.Settle(startPatience)
}

// Node is the one of that name.
func (c *RedisCluster) Node(name string) *Node {
	for _, n := range c.Nodes {
		if n.Name == name {
			return n
		}
	}
	panic("testbed: no node " + name)
}

// Signal sends a signal to all that runs on the host.
func (h *Host) Signal(s syscall.Signal) {
	for _, p := range h.processes() {
		p.Signal(s)
	}
}

// Kill kills all that runs on the host, at the same time.
func (h *Host) Kill() {
	h.Signal(syscall.SIGKILL)
	for _, p := range h.processes() {
		p.Kill()
	}
}

func (h *Host) processes() (all []*Process) {
	for _, n := range h.Nodes {
		all = append(all, n.Process)
	}
	if h.Sentinel != nil {
		all = append(all, h.Sentinel.Process)
	}
	return all
}

// Up starts what is to run on the host, and waits until all of it answers. The
// events of its Sentinel are followed again.
func (h *Host) Up(events *Events) error {
	var errs []error
	for _, n := range h.Nodes {
		errs = append(errs, n.Start())
	}
	for _, n := range h.Nodes {
		errs = append(errs, n.Ready())
	}
	if h.Sentinel != nil {
		errs = append(errs, h.Sentinel.Up(), events.Follow(h.Sentinel))
	}
	return errors.Join(errs...)
}
