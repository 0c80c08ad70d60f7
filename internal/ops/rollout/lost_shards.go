package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/transfer"
	"gosentinel/internal/rules/placement"
)

// This file recreates the shards whose nodes have all lost their directories. The other shards keep their data.
//
// Rule: M-105.

func (r *run) restoreStep() string {
	return "gosentinel restore " + r.dir.Name + " SET on a host, with the last backup set from before the loss"
}

// isRecreating reports whether a host has begun, or is due, to recreate a shard.
func (r *run) isRecreating() bool {
	return slices.ContainsFunc(r.members, func(m *member) bool { return m.plan.Recreated != nil })
}

// acceptLoss plans an empty start of the lost shards. It needs Force, because an unmounted disk looks the same.
func (r *run) acceptLoss(lost []string) error {
	names := strings.Join(lost, ", ")
	loss := "no reachable host has the data of " + names + ". Start the hosts or mount their disks. If the data is gone, "
	switch {
	case len(lost) == len(r.dir.Shards):
		return fmt.Errorf("%sremove the cluster from all hosts as its guide shows, rename the shards' directories on a separate data disk, "+
			"run apply, and restore a backup, because apply never forms an existing cluster again", loss)
	case !r.Force && r.isRecreating():
		return fmt.Errorf("an earlier run with --force began to recreate %s; repeat it. If the disks with that data are back instead, "+
			"run `rm -f %s/.apply/%s.d/%s.s*` on every host", names, bootstrap.ConfigRoot, r.dir.Name, formingFile)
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

// reclaimSlots gives each recreated shard its slots. It marks the node first, so that no client can fill it
// and no backup can look complete before it has the marker.
func (r *run) reclaimSlots(t topology) (reason string, err error) {
	for shard, name := range r.dir.ShardNames() {
		if !slices.Contains(r.recreated, name) {
			continue
		}
		slots, step := placement.Reclaim(t.nodes, shard, len(r.dir.Shards))
		if step != nil {
			refusal, err := t.sites[step.Node].send(transfer.MarkLost())
			if refusal == "" && err == nil {
				refusal, err = t.sites[step.Node].send(step.Command)
			}
			return cmp.Or(refusal, name+" is getting its slots"), err
		}
		if slots == nil {
			return cmp.Or(t.absent, name+" cannot get its slots until another shard has a running master"), nil
		}
	}
	return "", nil
}
