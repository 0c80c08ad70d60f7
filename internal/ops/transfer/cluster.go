package transfer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/syntax"
	"gosentinel/replication"
)

// shard is a master of a Redis Cluster with its replicas that have not failed.
//
// Rule: M-88.
type shard struct {
	node     cluster.Node
	master   *server
	replicas []*server
}

// IsCluster reports whether g is a Redis Cluster.
func (g *Group) IsCluster() bool { return len(g.ClusterSeeds) > 0 }

func (s *server) clusterNodesText(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	answer, err := s.ask(ctx, "CLUSTER", "NODES")
	text, _ := answer.(string)
	return text, explainLogin(err)
}

func (s *server) clusterNodes(ctx context.Context) ([]cluster.Node, error) {
	text, err := s.clusterNodesText(ctx)
	if err != nil {
		return nil, err
	}
	return cluster.ParseNodes(text)
}

func (g *Group) discoverCluster(ctx context.Context) error {
	var failures []error
	for _, address := range g.ClusterSeeds {
		seed := newServer(address, g.ServerLogin)
		nodes, err := seed.clusterNodes(ctx)
		seed.client.Close()
		if err == nil {
			g.arrange(nodes, address)
			return nil
		}
		if survey.Code(err) != "" {
			return err
		}
		failures = append(failures, err)
	}
	return errors.New("cannot reach the cluster: " + oneLine(failures))
}

// addNode returns a server that Close will close.
func (g *Group) addNode(n cluster.Node) *server {
	seedHost, _, _ := net.SplitHostPort(g.seed)
	address := replication.Join(n.Addr.Host, n.Addr.Port)
	switch {
	case n.Myself:
		address = g.seed // a node that has met no other does not know its IP
	case n.Name != "" && net.ParseIP(seedHost) == nil:
		address = net.JoinHostPort(n.Name, strconv.Itoa(n.Addr.Port)) // as the Sentinels do
	}
	s := newServer(address, g.ServerLogin)
	g.servers = append(g.servers, s)
	return s
}

func (g *Group) arrange(nodes []cluster.Node, seed string) {
	g.nodes, g.seed = nodes, seed
	for _, n := range nodes {
		if !n.Owns() {
			continue
		}
		s := &shard{node: n, master: g.addNode(n)}
		for _, other := range nodes {
			if other.Of == n.ID && other.IsUp() {
				s.replicas = append(s.replicas, g.addNode(other))
			}
		}
		g.shards = append(g.shards, s)
	}
	slices.SortFunc(g.shards, func(a, b *shard) int { return a.node.Slots[0].First - b.node.Slots[0].First })
}

// concurrently runs a step for each item, and returns the first error once all have ended.
func concurrently[T any](items []T, step func(T) error) (first error) {
	var steps sync.WaitGroup
	var once sync.Once
	for _, item := range items {
		steps.Go(func() {
			err := step(item)
			if err != nil {
				once.Do(func() { first = err })
			}
		})
	}
	steps.Wait()
	return first
}

// checkTopology verifies that every slot, except the lost ones, is still served by the master that was discovered.
func (g *Group) checkTopology(ctx context.Context) error {
	unowned := g.unownedSlots()
	if len(unowned) > 0 && !g.acceptsLostShards {
		return fmt.Errorf("slot %d has no master; run 'gosentinel status'", unowned[0][0])
	}
	// Without some slots, a cluster reports itself as down by default.
	return concurrently(g.shards, func(s *shard) error { return s.checkUnchanged(ctx, len(unowned) > 0) })
}

func (g *Group) unownedSlots() (ranges [][2]int) {
	_, bySlot := g.clusterOwners()
	for slot, o := range bySlot {
		switch last := len(ranges) - 1; {
		case o != nil:
		case last >= 0 && ranges[last][1] == slot-1:
			ranges[last][1] = slot
		default:
			ranges = append(ranges, [2]int{slot, slot})
		}
	}
	return ranges
}

// dropLostShards leaves out the shards whose master does not respond, and returns what is missing, or "".
func (g *Group) dropLostShards(ctx context.Context) (lack string, err error) {
	err = concurrently(g.shards, func(s *shard) error {
		err := s.master.probe(ctx)
		if survey.Code(err) != "" {
			return explainLogin(err)
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	var advice string
	g.shards = slices.DeleteFunc(g.shards, func(s *shard) bool {
		isLost := s.master.info["loading"] != "0"
		if !isLost {
			return false
		}
		k := slices.IndexFunc(s.replicas, func(r *server) bool { return r.checkHasData(ctx) == nil })
		if k >= 0 {
			advice += fmt.Sprintf(". To save the copy of the replica %s, run on its host: gosentinel backup %s shard.rdb --server %[1]s", s.replicas[k].address, syntax.ShellWord(g.Name))
		}
		return true
	})
	g.acceptsLostShards = true
	unowned := g.unownedSlots()
	switch {
	case len(g.shards) == 0:
		return "", errors.New("no master of the cluster is running" + advice)
	case len(unowned) == 0:
		return "", nil
	}
	return "the set lacks the slots " + rangesText(unowned) + ", which have no running master" + advice, nil
}

func (s *shard) checkUnchanged(ctx context.Context, mayBeDown bool) error {
	m, runID := s.master, s.master.info["run_id"]
	nodes, err := m.clusterNodes(ctx)
	if err != nil {
		return fmt.Errorf("every shard needs a running master: %w", err)
	}
	answers := m.client.AskAll(ctx, m.address, [][]string{{"INFO"}, {"CLUSTER", "INFO"}, {"CLUSTER", "GETSLOTMIGRATIONS"}})
	if survey.Code(answers[2].Err) == "ERR" {
		answers[2].Err = nil // only Valkey 9 has it
	}
	m.info = reply.InfoFields(answers[0].Text())
	self, state := cluster.Self(nodes), reply.InfoFields(answers[1].Text())
	isActive := func(job reply.Fields) bool {
		return !slices.Contains([]string{"success", "failed", "cancelled"}, job["state"])
	}
	err = errors.Join(answers[0].Err, answers[1].Err, answers[2].Err)
	switch {
	case err != nil:
		return err
	case self == nil, self.ID != s.node.ID, !slices.Equal(self.Slots, s.node.Slots):
		return fmt.Errorf("the topology has changed: %s has other slots now", m.address)
	case runID != "" && runID != m.info["run_id"]:
		return fmt.Errorf("the topology has changed: %s has restarted", m.address)
	case self.Open > 0, state.Number("cluster_slot_migration_active_tasks") > 0, slices.ContainsFunc(survey.ListOf(answers[2].Value), isActive):
		return fmt.Errorf("a slot migration is in progress on %s; wait for it or, if it was interrupted, follow the advice of 'gosentinel status'", m.address)
	case state["cluster_state"] != "ok" && !mayBeDown:
		return fmt.Errorf("%s reports that the cluster is down; run 'gosentinel status'", m.address)
	}
	return nil
}

func (g *Group) clusterOwners() (owners, bySlot []*owner) {
	bySlot = make([]*owner, cluster.Slots)
	for _, s := range g.shards {
		o := &owner{server: s.master, minReplicas: min(int64(len(s.replicas)), 1)}
		owners = append(owners, o)
		for _, r := range s.node.Slots {
			for slot := r.First; slot <= r.Last; slot++ {
				bySlot[slot] = o
			}
		}
	}
	return owners, bySlot
}
