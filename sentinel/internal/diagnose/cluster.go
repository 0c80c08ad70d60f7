package diagnose

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/syntax"
	"gosentinel/quorum"
	"gosentinel/sentinel/status"
)

// This file has the findings about a Redis Cluster as a whole. Each ends with its remedy.
//
// Rule: CL-82.

// Cluster has the facts for the findings that the first shard reports for all shards.
type Cluster struct {
	Name    string
	Subject Subject // the first shard
	// Contact is a node that responds, for the commands in the advice.
	Contact Subject
	// View is nil until a node has reported the topology.
	View       *cluster.View
	Migrations Migrations

	AlwaysTakesOver bool // cluster-takeover is always
	// Misaddressed are the nodes whose address, or whose master's address, has been stale for a while.
	Misaddressed []ClusterNode
	// Unlisted are the nodes that are up, but that no other node knows.
	Unlisted []ClusterNode

	// The remaining facts are gathered only while all masters are up.
	Refusing []RefusingMaster
	Hosts    []status.ClusterHost
	// Moves would spread the masters better. They refer to Shards by index.
	Moves         []cluster.Move
	Shards        []PlacedShard
	RestoresRoles bool // cluster-roles is restore
}

// Migrations describes the slot migrations of a cluster.
type Migrations struct {
	// OpenSlots has each slot that is being migrated, once.
	OpenSlots    []int
	UnchangedFor time.Duration
	// Atomic has the addresses of the masters that run an atomic migration, which opens no slot.
	Atomic []string
	// IsInterrupted means that a failover has interrupted a migration, which its shard reports.
	IsInterrupted bool
}

// ClusterNode is a node with the port of its cluster bus.
type ClusterNode struct {
	Subject Subject
	IP      string
	BusPort int
}

// RefusingMaster is a master that has replied CLUSTERDOWN for a while without a known cause.
type RefusingMaster struct {
	Subject Subject
	For     time.Duration
}

// PlacedShard is a shard with the host or zone of its master.
type PlacedShard struct{ Name, Host string }

// Find adds the findings that hold.
func (c *Cluster) Find(l *List) {
	if c.View != nil {
		c.findLostSlots(l)
		c.findMigrations(l)
	}
	if c.AlwaysTakesOver {
		l.Add(CodeTakeoverAlways, c.Subject, "cluster-takeover is always: a network partition can cause split-brain, and one side then loses the writes it accepted")
	}
	for _, n := range c.Misaddressed {
		l.Add(CodeClusterAddress, n.Subject, "other nodes cannot reach this node, or it cannot reach its master").
			Advise("Set cluster-repair yes to repair stale addresses, and check cluster bus port %d", n.BusPort)
	}
	for _, n := range c.Unlisted {
		// The command includes the bus port, which cluster-port can change.
		meet := nodeCommand(c.Contact, "CLUSTER", "MEET", n.IP, strconv.Itoa(n.Subject.Port), strconv.Itoa(n.BusPort))
		l.Add(CodeClusterAddress, n.Subject, "no other cluster node knows this node").Advise("To add it again, run %s", meet)
	}
	for _, m := range c.Refusing {
		l.Add(CodeClusterStuck, m.Subject, "the node has replied CLUSTERDOWN for %d s although all masters are up", m.For/time.Second).
			Advise("Run %s. If it marks nodes as failed, restore the cluster bus to them", nodeCommand(m.Subject, "CLUSTER", "NODES"))
	}
	for _, h := range c.Hosts {
		if h.Fatal() { // CL-81
			l.Add(CodeHostLoss, c.Subject, "the cluster would stay down without %s: %s", h.Host, h.Means)
		}
	}
	c.findUnevenPlacement(l)
}

func (c *Cluster) findLostSlots(l *List) {
	if lost := cluster.Slots - c.View.Covered; lost > 0 {
		// An unassigned slot can be an open one, and redis-cli would close all open slots too.
		fix := finishMigrationCommand(c.Name)
		if len(c.Migrations.OpenSlots) == 0 {
			fix = c.toolCommand("fix")
		}
		l.Add(CodeSlotsLost, c.Subject, "%s not assigned to any node", plural.Count(lost, "slot")).Advise("Run %s", fix)
	}
	if disputed := c.View.Disputed; len(disputed) > 0 {
		l.Add(CodeSlotsLost, c.Subject, "%s claimed by two nodes in the same epoch, starting at slot %d", plural.Count(len(disputed), "slot"), disputed[0]).
			Advise("Run %s to find them. Back up both, then restore the cluster bus between them: one of them then deletes its keys in these slots", c.toolCommand("check"))
	}
}

func (c *Cluster) findMigrations(l *List) {
	m := &c.Migrations
	if m.IsInterrupted {
		return
	}
	if len(m.Atomic) > 0 {
		l.Add(CodeSlotsMoving, c.Subject, "an atomic slot migration is running on %s", strings.Join(m.Atomic, ", ")).Advise("Wait for it before you restart a node")
	}
	if len(m.OpenSlots) == 0 {
		return
	}
	count, fix := plural.Count(len(m.OpenSlots), "slot"), finishMigrationCommand(c.Name)
	if m.UnchangedFor > StaleAfter {
		l.Add(CodeSlotsLost, c.Subject, "%s in migration for more than %s", count, wholeMinutes(StaleAfter)).
			Advise("To finish the migration, run %s", fix)
		return
	}
	l.Add(CodeSlotsMoving, c.Subject, "%s in migration, starting at slot %d", count, slices.Min(m.OpenSlots)).
		Advise("Wait for it before you restart a node or, if its tool has stopped, run %s", fix)
}

// findUnevenPlacement reports masters that switchovers could spread better. There are no moves if the layout
// allows no better placement, or if cluster-shard requests this one.
func (c *Cluster) findUnevenPlacement(l *List) {
	if len(c.Moves) == 0 {
		return
	}
	commands := make([]string, len(c.Moves))
	for k, move := range c.Moves {
		// A coordinated failover loses no write.
		commands[k] = advice.Gosentinel("failover", c.Shards[move.Shard].Name, "--to", move.To, "--coordinated")
	}
	fix := strings.Join(commands, " and ")
	if !c.RestoresRoles {
		l.Add(CodeClusterRoles, c.Subject, "masters are unevenly placed").Advise("Set cluster-roles restore, or run %s", fix)
	}
	mastersOn, size := map[string]int{}, len(c.Shards)
	for _, s := range c.Shards {
		mastersOn[s.Host]++
	}
	for _, move := range c.Moves {
		host := c.Shards[move.Shard].Host
		if n := mastersOn[host]; n > 1 && size-n < quorum.Majority(size) {
			l.Add(CodeMastersPiledUp, c.Subject, "%s runs %d of %d masters, so the cluster could not hold an election without that host", host, n, size).
				Advise("To spread them, run %s", fix)
			return
		}
	}
}

// UnknownCluster is a cluster whose topology no node has reported.
type UnknownCluster struct {
	Name    string
	Subject Subject
	Seeds   []string // their addresses
	// SeedError says why the last seed could not be used, or is "".
	SeedError string
}

// Find adds the finding about the cluster.
func (c *UnknownCluster) Find(l *List) {
	l.Add(CodeClusterUnknown, c.Subject, "the cluster is not being monitored: %s", whyTopologyUnknown(c.SeedError)).
		Advise("Check that %s is reachable, and set auth-user and auth-pass with SENTINEL SET %s", strings.Join(c.Seeds, " or "), syntax.RedisWord(c.Name))
}

// SeedTimedOut is the error of a seed that has not replied in time.
const SeedTimedOut = "timed out"

func whyTopologyUnknown(seedError string) string {
	if seedError == "" {
		return "no node has replied yet"
	}
	return seedError
}

// toolCommand returns a command of redis-cli --cluster, which needs the address of any node.
func (c *Cluster) toolCommand(action string) string {
	return advice.Command("redis-cli", "--cluster", action, c.Contact.Address())
}

// nodeCommand returns the shell command that sends a command to one node.
func nodeCommand(node Subject, command ...string) string {
	return advice.Command(append([]string{"redis-cli", "-h", node.Host, "-p", strconv.Itoa(node.Port)}, command...)...)
}

// finishMigrationCommand is never redis-cli --cluster fix, which can lose the source's keys on Redis 8.
func finishMigrationCommand(name string) string { return advice.Gosentinel("finish-migration", name) }
