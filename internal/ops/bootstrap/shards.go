package bootstrap

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/rules/placement"
	"gosentinel/internal/wire/syntax"
)

// This file has what differs for a Redis Cluster.
//
// Rule: M-100, M-101.

const (
	// clusterVersion is that of a group.json with shards. Releases up to 0.6.0 refuse it.
	clusterVersion = 2
	// ClusterPort is the default ServerPort of a cluster. With 6379, a bus would have the dashboard's port.
	ClusterPort = 7000
	// clusterQuorum fits the smallest cluster. A removal therefore never lowers it, which would restart the
	// Sentinels while nodes move. An election still needs a majority.
	clusterQuorum = 2
	// probeAbove is how far a node's probe is above its port.
	probeAbove = cluster.BusAbove + 1000
)

// NodePort returns the port of a shard's nodes.
func (g Group) NodePort(shard int) int { return g.ServerPort + 1 + shard }

// ShardNames returns the labels of all shards.
func (g Group) ShardNames() (names []string) {
	for shard := range g.Shards {
		names = append(names, placement.Name(shard))
	}
	return names
}

func (g Group) nodeProbe(shard int) string {
	return joinPort("127.0.0.1", g.NodePort(shard)+probeAbove)
}

// serverPorts returns the ports of the servers and their supervisors.
func (g Group) serverPorts() (ports []int) {
	if g.Shards == nil {
		return []int{g.ServerPort, g.ProbePort}
	}
	for shard := range g.Shards {
		port := g.NodePort(shard)
		ports = append(ports, port, port+cluster.BusAbove, port+probeAbove)
	}
	return ports
}

// derivedPorts explains the ports that the user has not typed.
func (g Group) derivedPorts() string {
	text := fmt.Sprintf("the probes use %d to %d", g.ProbePort, g.ProbePort+2)
	if g.Shards == nil {
		return text
	}
	return fmt.Sprintf("%s, and shard N uses %d+N, %d+N and %d+N", text, g.ServerPort, g.ServerPort+cluster.BusAbove, g.ServerPort+probeAbove)
}

// checkCluster validates the hosts of a cluster with this many shards.
func (g Group) checkCluster(shards int) error {
	if len(g.Witnesses) > 0 {
		return invalid("a cluster cannot have a witness, because every host runs nodes")
	}
	k := slices.IndexFunc(g.Hosts, isName)
	if k >= 0 {
		return invalid("invalid host %q: Redis Cluster identifies nodes by IP, so give IPs, and use --endpoint for a name", g.Hosts[k])
	}
	err := placement.CheckSize(shards, len(g.Hosts))
	if err != nil {
		return InputError(err.Error())
	}
	return nil
}

func (g *Group) placeShards(shards int) error {
	err := g.checkCluster(shards)
	if err != nil {
		return err
	}
	g.Shards, g.Version, g.Async, g.Quorum = placement.New(shards, g.Hosts), clusterVersion, true, clusterQuorum
	return g.check()
}

// rebalance follows a change of the hosts. All changes before one apply count as one, so that a new host
// takes only the nodes of the host that it replaces.
func (d *deployment) rebalance() error {
	if d.Shards == nil {
		return nil
	}
	err := d.checkCluster(len(d.Shards))
	if err != nil {
		return err
	}
	from := d.record.Moves.origin(d.Shards)
	d.Shards = from.Rebalance(d.Hosts)
	d.record.Moves = moves{From: from, To: d.Shards}
	return nil
}

// moves is a change of the placement that init has made and apply has not begun.
type moves struct {
	From placement.Shards `json:"from"`
	To   placement.Shards `json:"to"`
}

// origin returns the placement that the hosts have. If a pull or an edit has changed group.json since
// the moves, its placement counts.
func (m moves) origin(present placement.Shards) placement.Shards {
	if slices.EqualFunc(m.To, present, slices.Equal) && len(m.From) == len(present) {
		return m.From
	}
	return present
}

func (g Group) checkPlacement() error {
	if (g.Version == clusterVersion) != (g.Shards != nil) {
		return errors.New("only version 2 has shards, and a group cannot become a cluster in place; create one with init --shards, and restore a backup")
	}
	if g.Shards == nil {
		return nil
	}
	err := g.checkCluster(len(g.Shards))
	if err != nil {
		return err
	}
	return g.Shards.Check(g.Hosts)
}

// lastValue reads a directive with one value as a server does.
func lastValue(config []byte, name string) (value string) {
	for _, line := range hostplan.Directives(config) {
		words, _ := syntax.Words(line) // the host's check reports unbalanced quotes
		if len(words) == 2 && strings.EqualFold(words[0], name) {
			value = words[1]
		}
	}
	return value
}

// checkTopology refuses the settings that contradict group.json.
func (d *deployment) checkTopology() error {
	last := func(file, name string) string { return strings.ToLower(lastValue(d.shared[file], name)) }
	refuse := func(file, text string) error { return fmt.Errorf("%s: %s", filepath.Join(d.root, file), text) }
	isEnabled := last("server.conf", "cluster-enabled") == "yes"
	journal, _ := syntax.Duration(last("supervisor.conf", "journal"), 0) // "no" is 0 too
	switch {
	case d.Shards == nil && isEnabled:
		return refuse("server.conf", "a group cannot become a cluster in place; create one with init --shards, and restore a backup")
	case d.Shards == nil:
		return nil
	case !isEnabled:
		return refuse("server.conf", "a cluster needs cluster-enabled yes")
	case !slices.Contains([]string{"", "1"}, last("server.conf", "cluster-databases")):
		return refuse("server.conf", "cluster-databases must be 1, because the proxy and backups support only database 0 of a cluster")
	case d.shared.Option("sentinel.conf", "#gosentinel sync-replicas ") != "":
		return refuse("sentinel.conf", "a cluster has no synchronous mode; remove sync-replicas")
	case journal > 0:
		return refuse("supervisor.conf", "a cluster has no journal; remove that line")
	}
	return nil
}

// addNodes adds the file of each node on a host.
func (d *deployment) addNodes(files directory, host string) {
	for _, shard := range d.Shards.On(host) {
		name := placement.Name(shard)
		v := d.view()
		v.Node = nodeView{Name: name, Port: d.NodePort(shard), Probe: d.nodeProbe(shard), Dir: syntax.RedisWord(path.Join(lastValue(files["server.conf"], "dir"), name))}
		files[hostplan.NodeConfig(name)] = render("node", v)
	}
}

type nodeView struct {
	Name, Probe, Dir string
	Port             int
}

// seedNodes returns one node of each host as "IP PORT". Until removed hosts have left, the first shard may
// still be on any of them.
func (d *deployment) seedNodes() (seeds []string) {
	if d.Shards == nil {
		return []string{""}
	}
	for _, host := range d.Hosts {
		seeds = append(seeds, fmt.Sprint(host, " ", d.NodePort(d.Shards.On(host)[0])))
	}
	for _, host := range d.removed {
		seeds = append(seeds, fmt.Sprint(host, " ", d.NodePort(0)))
	}
	return seeds
}

func (d *deployment) nodeProbes(host string) string {
	var probes []string
	for _, shard := range d.Shards.On(host) {
		probes = append(probes, d.nodeProbe(shard))
	}
	return strings.Join(probes, " ")
}

// Capacity is the cluster's data as a multiple of what its fullest host has.
func (g Group) Capacity() string {
	most := 0
	for _, host := range g.Hosts {
		most = max(most, len(g.Shards.On(host)))
	}
	return fmt.Sprintf("%.3g", float64(len(g.Shards))/float64(most))
}
