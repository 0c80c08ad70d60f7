package sentinel

import (
	"slices"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/replication"
)

// A replica acknowledges a replicated command even if it rejects it, for example because it has
// fewer databases than its master, lacks a module or has renamed the command. Only the counter
// unexpected_error_replies shows that.
//
// Rule: SY-19.

const textRejecting = "Give it the master's databases, modules and renamed commands, then restart it; its log names the commands"

// rejections is what a Sentinel remembers about that counter on one process.
type rejections struct {
	known   bool
	count   int64
	undated bool // it had errors when it was first seen
	found   bool // it has rejected a command since its last full sync
}

// observeRejections takes a replica's latest INFO.
func (c *Core) observeRejections(r *replica) {
	in, memory := &r.info, &r.process.doubt.rejections
	previous := *memory
	memory.known, memory.count = true, in.RejectedCommands
	switch {
	case in.Role != replication.Replica, in.LinkDown < 0:
		// The counter also includes errors in its append-only file, and those sent to its own replicas.
	case previous.known && in.RejectedCommands > previous.count:
		c.markRejecting(r)
	case previous.known, in.RejectedCommands == 0:
	case c.isIncomplete(&r.instance):
		c.markRejecting(r) // this Sentinel had found that before its restart
	default:
		memory.undated = true
	}
	// A full sync may have repaired those errors, so a member stays. Any other replica takes one before it joins.
	if memory.undated && !r.of.sync.record.HasProcess(in.RunID) {
		c.setIncomplete(&r.instance, true)
	}
}

func (c *Core) markRejecting(r *replica) {
	if !r.isRejecting() {
		c.logLine(LevelWarning, r.describe(c)+" "+syncrep.Rejecting.Describe()+", so it is not a valid copy. "+textRejecting)
	}
	r.process.doubt.rejections.found = true
	r.process.doubt.resyncedAt = 0
	c.setIncomplete(&r.instance, true)
}

func (r *replica) isRejecting() bool { return r.process.doubt.rejections.found }

// rejectingMember returns a member whose acknowledgements must not confirm writes, or nil.
func (m *master) rejectingMember() *replica {
	k := slices.IndexFunc(m.replicas, func(r *replica) bool { return r.isRejecting() && m.sync.isMember(r.addr) })
	if k < 0 {
		return nil
	}
	return m.replicas[k]
}
