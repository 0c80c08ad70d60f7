package sentinel

import (
	"slices"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
)

// labelVerdict judges the label that a supervisor has just reported.
//
// Rule: M-145, M-146.
func (c *Core) labelVerdict(m *master, label string, isStopping bool) membership.LabelVerdict {
	inRecord := membership.LabelledOffset(label, m.sync.record.ReplID) >= 0
	isMissing := func(r *replica) bool { return !r.reportedOnThisConnection() }
	switch {
	case !m.synchronous():
		return membership.LabelRefused
	case !isStopping && m.info.ReplID2 == label:
		return membership.LabelAccepted // the master has been promoted from this label
	case !inRecord:
		return membership.LabelRefused
	case isStopping && c.inMaintenance(m):
		return membership.LabelRefused // a server that then loses its label would get no role (G-101)
	case isStopping:
		return m.groupStopsAt(label)
	case !m.reportedOnThisConnection() || slices.ContainsFunc(m.replicas, isMissing):
		return membership.LabelPending
	}
	return membership.LabelAccepted
}

// groupStopsAt accepts a label once every server is stopping at its position.
func (m *master) groupStopsAt(label string) membership.LabelVerdict {
	if !m.process.isStopping || m.process.label != label {
		return membership.LabelRefused
	}
	verdict := membership.LabelAccepted
	for _, r := range m.replicas {
		switch {
		case !r.process.isStopping, r.process.label == "":
			return membership.LabelRefused
		case r.process.label == label:
		case r.connected():
			verdict = membership.LabelPending
		default:
			return membership.LabelRefused
		}
	}
	return verdict
}

// othersHaveLabel reports whether all servers except the one at addr have loaded files with this label.
// They then have all data of that server's files.
//
// Rule: M-19.
func (m *master) othersHaveLabel(addr replication.Addr, label string) bool {
	self := m.instanceAt(addr)
	lacksLabel := func(i *instance) bool {
		return i != self && (!i.reportedOnThisConnection() || i.info.Loading || i.process.label != label)
	}
	if label == "" || len(m.replicas) == 0 || lacksLabel(&m.instance) {
		return false
	}
	return !slices.ContainsFunc(m.replicas, func(r *replica) bool { return lacksLabel(&r.instance) })
}

// awaitsLabel reports whether the supervisor of a started server is about to give it a label. A server
// that has started from a snapshot has the same priority, but no append-only file yet.
func (c *Core) awaitsLabel(i *instance) bool {
	return membership.Preparing(&i.info) && i.info.AOFSize > 0 && c.now.Mono < i.process.servingSince+membership.LabelWait
}
