package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/wire/resp"
)

// ForgetRequest is an operator's request to remove a node from the tables of all other nodes.
//
// Rule: CL-60.
type ForgetRequest struct {
	Node  *Node
	Force bool
	// Responds means that the node itself replies to this Sentinel.
	Responds bool
	// IsDown has an entry for the ID of each node whose address this Sentinel monitors, and says whether it is SDOWN.
	IsDown map[string]bool
	// Open has the unfinished migrations that the nodes report.
	Open []Migration
	// IsBusy means that another node is being removed.
	IsBusy bool
}

// CheckForget returns the error reply if the node would come back, or if its removal would hide data.
func (v *View) CheckForget(r *ForgetRequest) error {
	id := r.Node.ID
	if _, isMonitored := r.IsDown[id]; r.Responds || !isMonitored && r.Node.IsUp() && !r.Force {
		return errors.New("ERR Node " + id + " is running and would rejoin the cluster. Stop it or run CLUSTER RESET on it first")
	}
	if s := v.ShardOf(id); s != nil && s.Owner == id {
		return errors.New("ERR Node " + id + " owns slots. Fail it over or reassign its slots first")
	}
	if slot, found := slotOpenOnlyWith(r.Open, id); found {
		return fmt.Errorf("ERR Slot %d was being migrated with that node, and forgetting it would hide the keys that have moved. "+
			"Finish the migration first, as gosentinel status advises", slot)
	}
	for k := range v.Nodes {
		other := &v.Nodes[k]
		isDown, isMonitored := r.IsDown[other.ID]
		switch isReachable := isMonitored && !isDown; {
		case other.ID == id:
		case other.Of == id && isReachable:
			return errors.New("ERR Node " + other.ID + " is a replica of that node. Reassign it with CLUSTER REPLICATE first")
		case other.IsUp() && !isReachable && !r.Force:
			return errors.New("ERR Node " + other.ID + " is unreachable and would reintroduce the removed node. Add FORCE to continue anyway")
		}
	}
	if r.IsBusy {
		return errors.New("ERR Another node is being removed. Try again when that has finished")
	}
	return nil
}

// slotOpenOnlyWith finds a migration whose only record names a node. CLUSTER FORGET of that node deletes the record.
func slotOpenOnlyWith(open []Migration, id string) (slot int, found bool) {
	for _, m := range open {
		isOtherRecord := func(other Migration) bool { return other.Slot == m.Slot && other.Peer != id }
		if m.Peer == id && !slices.ContainsFunc(open, isOtherRecord) {
			return m.Slot, true
		}
	}
	return 0, false
}

// RefusesForget reports whether a node still lists the removed one after this reply to CLUSTER FORGET. "Unknown node" is
// a success, because the node does not list it.
func RefusesForget(reply resp.Value) bool {
	return reply.Kind == resp.Error && !strings.Contains(reply.Str, "Unknown node")
}

// ForgetResult collects the nodes that have not confirmed a CLUSTER FORGET. The zero value is a success.
type ForgetResult struct {
	failed    []string // their addresses
	lastError string   // the last error reply, with a leading ": "
}

// Refused records a node's error reply.
func (r *ForgetResult) Refused(address, reply string) {
	r.failed, r.lastError = append(r.failed, address), ": "+reply
}

// TimedOut records a node that has not replied.
func (r *ForgetResult) TimedOut(address string) { r.failed = append(r.failed, address) }

// Err returns the error reply for the operator, or nil if all nodes have forgotten the removed one.
func (r *ForgetResult) Err() error {
	if len(r.failed) == 0 {
		return nil
	}
	addresses := strings.Join(slices.Sorted(slices.Values(r.failed)), " ")
	return fmt.Errorf("ERR The node is still listed by %s: %s%s", plural.Count(len(r.failed), "node"), addresses, r.lastError)
}
