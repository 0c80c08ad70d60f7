package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gosentinel/cluster"
	"gosentinel/internal/ops/transfer"
	"gosentinel/internal/rules/placement"
)

// This file recreates the shards whose nodes have all lost their directories. The other shards keep their data.
//
// Rule: M-105.

func (r *run) restoreStep() string {
	return "gosentinel restore " + r.dir.Name + " SET on a host, with the last backup set from before the loss"
}

// acceptLoss plans an empty start of the lost shards. It needs Force, because an unmounted disk looks the same.
func (r *run) acceptLoss(lost []string) error {
	names := strings.Join(lost, ", ")
	loss := "no reachable host has the data of " + names + ". Start the hosts or mount their disks. If the data is gone, "
	switch {
	case len(lost) == len(r.dir.Shards):
		return fmt.Errorf("%sremove the cluster from all hosts as its guide shows, rename the shards' directories on a separate data disk, "+
			"run apply, and restore a backup, because apply never forms an existing cluster again", loss)
	case !r.Force:
		return fmt.Errorf("%sadd --force, which recreates only %s, empty. Then run %s", loss, names, r.restoreStep())
	}
	for _, m := range r.members {
		if m.plan.Restarts.Any() {
			return fmt.Errorf("%s would restart while %s has no master; recreate that without other changes first", m.name, names)
		}
		for _, node := range r.dir.Files[m.name].Nodes() {
			if !slices.Contains(lost, node.Shard) || slices.Contains(m.plan.Recreated, node.Shard) {
				continue
			}
			if m.before.Of(node).Ready {
				return fmt.Errorf("%s: the node of %s still runs, and may have the only copy in memory; save that with gosentinel backup, and stop the node", m.name, node.Shard)
			}
			m.plan.Recreated, m.isDue = append(m.plan.Recreated, node.Shard), true
		}
	}
	r.recreated = lost
	r.warn("this run recreates " + names + " without data, because no host has it")
	return nil
}

// markLostSlots stores the recreated shards' slots in the cluster. Until restore has filled them, no backup
// replaces an earlier one.
func (r *run) markLostSlots(ctx context.Context) error {
	if !slices.ContainsFunc(r.members, func(m *member) bool { return m.plan.Recreated != nil }) || r.recreated == nil {
		return nil
	}
	return r.awaitNodes(ctx, func(t topology) (string, error) {
		var lost []cluster.Range
		marker := -1
		for k, node := range t.nodes {
			self := cluster.Self(node.Table)
			if slices.Contains(r.recreated, placement.Name(node.Shard)) {
				lost = append(lost, self.Slots...)
			}
			if self.Has(transfer.MarkerSlot) {
				marker = k
			}
		}
		if marker < 0 || t.absent != "" {
			return "a shard has no running master", nil
		}
		return t.sites[marker].send(transfer.MarkLost(lost))
	})
}
