package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"gosentinel/replication"
)

// MasterReport is a master's own line of CLUSTER NODES, as ParseSelf returns it.
type MasterReport struct {
	Node     Node
	Open     []Migration
	IsValkey bool
}

// Completion is what remains of the migration of one slot. Source and Target are node IDs.
type Completion struct {
	Slot           int
	Source, Target string // Source is "" if only the target has not finished
	// MovesKeys is set while the source is the only owner. Otherwise, only the final assignment remains.
	MovesKeys bool
}

// Has reports whether the node claims the slot.
func (n *Node) Has(slot int) bool {
	return slices.ContainsFunc(n.Slots, func(r Range) bool { return r.First <= slot && slot <= r.Last })
}

// PlanCompletions finds the two ends of each open slot, from the reports of all running masters and from
// one node's list of all nodes. It fails unless the reports show a single direction.
//
// Rule: CL-64.
func PlanCompletions(masters []MasterReport, nodes []Node) (plan []Completion, err error) {
	var open []int
	for _, m := range masters {
		for _, migration := range m.Open {
			open = append(open, migration.Slot)
		}
	}
	for _, slot := range distinct(open) {
		c, err := planCompletion(slot, masters, nodes)
		if err != nil {
			return nil, fmt.Errorf("slot %d: %w", slot, err)
		}
		plan = append(plan, c)
	}
	return plan, nil
}

// checkDownMasters fails if a master that is not running could have keys of the slot, or do harm when it returns.
func checkDownMasters(slot int, masters []MasterReport, nodes []Node) error {
	k := slices.IndexFunc(nodes, func(n Node) bool {
		return n.Master && !n.Unknown && !slices.ContainsFunc(masters, func(m MasterReport) bool { return m.Node.ID == n.ID })
	})
	if k < 0 {
		return nil
	}
	address := replication.Join(nodes[k].Addr.Host, nodes[k].Addr.Port)
	if !slices.ContainsFunc(masters, func(m MasterReport) bool { return m.Node.Has(slot) }) {
		return fmt.Errorf("the master at %s is down, and may be its owner. Start it first, or fail it over", address)
	}
	// A former Valkey target that returns after the slot was assigned takes a new epoch, and with it its
	// whole shard. CLUSTER NODES does not show which shard a replaced master had.
	if slices.ContainsFunc(masters, func(m MasterReport) bool { return m.IsValkey }) {
		return fmt.Errorf("the master at %s is down, and could erase its shard if it returned afterwards. Start it first. "+
			"If it will never return, forget it as 'gosentinel status' advises", address)
	}
	return nil
}

func planCompletion(slot int, masters []MasterReport, nodes []Node) (Completion, error) {
	err := checkDownMasters(slot, masters, nodes)
	if err != nil {
		return Completion{}, err
	}
	var sources, targets, owners []string
	var lostTarget string
	for _, m := range masters {
		if m.Node.Has(slot) {
			owners = append(owners, m.Node.ID)
		}
		k := slices.IndexFunc(m.Open, func(open Migration) bool { return open.Slot == slot })
		if k < 0 {
			continue
		}
		if m.Open[k].Importing {
			// Its peer may have been replaced. The slot's owner is the source in any case.
			targets = append(targets, m.Node.ID)
			continue
		}
		sources = append(sources, m.Node.ID)
		target := runningMasterOf(m.Open[k].Peer, masters, nodes)
		if target == "" {
			lostTarget = m.Open[k].Peer
			continue
		}
		targets = append(targets, target)
	}
	if targets == nil {
		return Completion{}, fmt.Errorf("its target, node %s, is down. "+
			"Start it, or send CLUSTER SETSLOT %d IMPORTING %s to the master that has replaced it", lostTarget, slot, sources[0])
	}
	c := Completion{Slot: slot, Target: targets[0]}
	for _, owner := range owners {
		if owner != c.Target {
			sources = append(sources, owner)
		}
	}
	sources, targets = distinct(sources), distinct(targets)
	if len(targets) > 1 || len(sources) > 1 || slices.Contains(sources, c.Target) {
		return Completion{}, fmt.Errorf("the nodes disagree about its direction: from %v to %v. Compare their CLUSTER NODES", sources, targets)
	}
	if sources != nil {
		c.Source = sources[0]
	}
	c.MovesKeys = slices.Equal(owners, []string{c.Source})
	return c, nil
}

func distinct[T cmp.Ordered](values []T) []T {
	slices.Sort(values)
	return slices.Compact(values)
}

// runningMasterOf returns the node itself or, after a failover, the master that it now follows. It returns "" for neither.
func runningMasterOf(id string, masters []MasterReport, nodes []Node) string {
	k := slices.IndexFunc(nodes, func(n Node) bool { return n.ID == id })
	for _, m := range masters {
		if m.Node.ID == id || (k >= 0 && nodes[k].Of == m.Node.ID) {
			return m.Node.ID
		}
	}
	return ""
}
