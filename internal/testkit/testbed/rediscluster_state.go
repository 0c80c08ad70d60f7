package testbed

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Claim is what a line of CLUSTER NODES says of a node.
type Claim struct {
	Master string // id of the master that it follows; "" if it is a master
	Epoch  int    // its config epoch
	Slots  int    // how many it owns
	Lowest int    // the first of them
}

// Own is what the node says of itself.
func (n *Node) Own() (Claim, error) {
	all, err := n.Claims()
	own, ok := all["myself"]
	if err == nil && !ok {
		err = fmt.Errorf("%s does not tell of itself", n.Name)
	}
	return own, err
}

// Claims are what the node says of all by their ids, and of itself as myself, too.
func (n *Node) Claims() (map[string]Claim, error) {
	v, err := n.Do("CLUSTER", "NODES")
	all := map[string]Claim{}
	for line := range strings.Lines(v.Str) {
		f := strings.Fields(line)
		if len(f) < 8 {
			return nil, fmt.Errorf("%s: what is %q?", n.Name, line)
		}
		claim, e := parseClaim(f[3], f[6], f[8:])
		err = errors.Join(err, e)
		all[f[0]] = claim
		if strings.Contains(f[2], "myself") {
			all["myself"] = claim
		}
	}
	return all, err
}

func parseClaim(master, epoch string, ranges []string) (c Claim, err error) {
	if master != "-" {
		c.Master = master
	}
	c.Epoch, err = strconv.Atoi(epoch)
	for _, r := range ranges {
		if strings.HasPrefix(r, "[") {
			continue // a slot that moves
		}
		from, to, ranged := strings.Cut(r, "-")
		if !ranged {
			to = from
		}
		a, e1 := strconv.Atoi(from)
		b, e2 := strconv.Atoi(to)
		err = errors.Join(err, e1, e2)
		if c.Slots == 0 {
			c.Lowest = a
		}
		c.Slots += b - a + 1
	}
	return c, err
}

// Info are the fields of CLUSTER INFO.
func (n *Node) Info() (map[string]string, error) {
	v, err := n.Do("CLUSTER", "INFO")
	fields := map[string]string{}
	for line := range strings.Lines(v.Str) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			fields[name] = value
		}
	}
	return fields, err
}

// Owner is the running node that owns the slots of a shard: of those that claim
// some the one with the highest config epoch.
func (c *RedisCluster) Owner(shard int) (*Node, error) {
	var owner *Node
	var best Claim
	for _, n := range c.Shard(shard) {
		if !n.Running() {
			continue
		}
		own, err := n.Own()
		if err != nil {
			return nil, err
		}
		if own.Master == "" && own.Slots > 0 && (owner == nil || own.Epoch > best.Epoch) {
			owner, best = n, own
		}
	}
	if owner == nil {
		return nil, fmt.Errorf("no node owns shard %d", shard+1)
	}
	return owner, nil
}

// Replicas are the nodes that began in the shard of n, but n.
func (c *RedisCluster) Replicas(n *Node) []*Node {
	return slices.DeleteFunc(c.Shard(n.Shard), func(x *Node) bool { return x == n })
}

// Settle waits until the cluster is whole: every running node says ok and knows
// all, and each shard has one master, whom all its other running nodes follow, as all
// know, and whose writes reach them.
func (c *RedisCluster) Settle(patience time.Duration) error { return Until(patience, c.settled) }

func (c *RedisCluster) settled() error {
	var views []map[string]Claim
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		info, err := n.Info()
		if err != nil {
			return err
		}
		if info["cluster_state"] != "ok" || info["cluster_known_nodes"] != strconv.Itoa(len(c.Nodes)) {
			return fmt.Errorf("%s says state %s, %s nodes", n.Name, info["cluster_state"], info["cluster_known_nodes"])
		}
		view, err := n.Claims()
		if err != nil {
			return err
		}
		views = append(views, view)
	}
	if err := c.tag(); err != nil {
		return err
	}
	for shard := range c.Shards() {
		m, err := c.Owner(shard)
		if err != nil {
			return err
		}
		running := 0
		for _, r := range c.Replicas(m) {
			if !r.Running() {
				continue
			}
			running++
			if err := r.Follows(m.Addr()); err != nil {
				return err
			}
			// Else the master ignores a CLUSTER FAILOVER there, or the others refuse their votes.
			if slices.ContainsFunc(views, func(v map[string]Claim) bool { return v[r.ID].Master != m.ID }) {
				return fmt.Errorf("not all know that %s is a replica of %s", r.Name, m.Name)
			}
		}
		if err := c.reaches(m, running); err != nil {
			return err
		}
	}
	return nil
}

// reaches reports by nil that a write at m reaches so many replicas. After a full
// copy over a socket the master sends nothing for up to a second, though the replica
// says that its link is up.
func (c *RedisCluster) reaches(m *Node, replicas int) error {
	client, err := m.Dial()
	if err != nil {
		return err
	}
	defer client.Close()
	key := "{" + c.Tag(m.Shard) + "}settled"
	for _, write := range [][]string{{"SET", key, "1"}, {"DEL", key}} {
		if _, err := client.Do(write...); err != nil {
			return err
		}
	}
	v, err := client.Do("WAIT", strconv.Itoa(replicas), "100")
	if err == nil && int(v.Int) < replicas {
		err = fmt.Errorf("a write at %s has reached %d of %d replicas", m.Name, v.Int, replicas)
	}
	return err
}

// tag finds a hash tag for each shard, by asking a node.
func (c *RedisCluster) tag() error {
	for shard := len(c.tags); shard < c.Shards(); shard++ {
		m, err := c.Owner(shard)
		if err != nil {
			return err
		}
		for n := 0; ; n++ {
			tag := strconv.Itoa(n)
			_, err := m.Do("GET", tag)
			if _, moved := errors.AsType[ReplyError](err); moved && n < 1000 {
				continue // MOVED: another shard's
			}
			if err != nil {
				return err
			}
			c.tags = append(c.tags, tag)
			break
		}
	}
	return nil
}

// Tag is a hash tag whose keys belong to a shard; the cluster must have settled
// once.
func (c *RedisCluster) Tag(shard int) string { return c.tags[shard] }

// Names are the names of all shards for Sentinels, if no line gives them another.
func (c *RedisCluster) Names() (names []string, err error) {
	for shard := range c.Shards() {
		m, err := c.Owner(shard)
		if err != nil {
			return nil, err
		}
		own, err := m.Own()
		if err != nil {
			return nil, err
		}
		names = append(names, fmt.Sprintf("%s/%d", c.Name, own.Lowest))
	}
	return names, nil
}

// Masters is how many shards the host owns.
func (c *RedisCluster) Masters(h *Host) (n int, err error) {
	for shard := range c.Shards() {
		m, err := c.Owner(shard)
		if err != nil {
			return 0, err
		}
		if m.Host == h {
			n++
		}
	}
	return n, nil
}

// Sees reports by nil that every running Sentinel has every shard under the name
// that names give for it, with its owner and its replicas, and sees all of them
// and all other running Sentinels up.
func (c *RedisCluster) Sees(names []string) error {
	peers := -1
	for _, s := range c.Sentinels {
		if s.Running() {
			peers++
		}
	}
	for _, s := range c.Sentinels {
		if !s.Running() {
			continue
		}
		for shard, name := range names {
			m, err := c.Owner(shard)
			if err != nil {
				return err
			}
			if err := s.Names(name, m.Addr()); err != nil {
				return err
			}
			if err := s.Sees(name, len(c.Shard(shard))-1, peers); err != nil {
				return err
			}
		}
	}
	return nil
}
