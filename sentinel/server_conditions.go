package sentinel

import (
	"slices"
	"strings"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/wire/syntax"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/supervised"
	"gosentinel/sentinel/status"
)

// This file keeps what supervisors send with SENTINEL REGISTER: faults, which become findings, revisions and journals.
// A supervisor is the `gosentinel server` process that runs a server. A condition is a fault that only it can see. A revision
// numbers the server's deployed configuration. A journal keeps replaced append-only files for a point-in-time restore.
//
// Rule: M-26.

// serverReports is what the supervisors of a group's servers have reported.
type serverReports struct {
	conditions supervised.Conditions
	journals   supervised.Journals
	final      supervised.FinalOffset
	fence      membership.Fence
	knowsFence bool // a master's supervisor has registered
}

// recordConditions stores what one SENTINEL REGISTER reports about the server at addr. Each registration lists all
// current conditions, so an omitted one has ended, except for a failed start. Unknown servers outside a declared list
// are ignored.
func (c *Core) recordConditions(m *master, addr replication.Addr, runID string, texts map[string]string) {
	if runID == m.runID {
		m.final = supervised.FinalOffsetOf(runID, texts) // where a stopping master's stream ends, and its stop-timeout
	}
	m.conditions = slices.DeleteFunc(m.conditions, func(old supervised.Condition) bool { return !c.conditionHolds(m, old) })
	m.conditions.Withdraw(addr)
	server := m.instanceAt(addr)
	monitored := server != nil
	if monitored {
		server.process.RecordReport(texts, c.now.Mono) // the entries that are not faults, such as the revision or a stop request
		m.recordCleanStop(server, runID, texts)
		m.recordJournal(addr, texts[membership.Journal])
	}
	if monitored || !c.isUndeclared(m.options.Servers, addr) {
		m.conditions.Add(addr, texts, monitored, c.now.Mono)
	}
}

// conditionHolds reports whether a reported fault still applies to its server. It ends 10 minutes after its last report or
// when the server is removed, and a failed start also ends once the server has loaded its data.
func (c *Core) conditionHolds(m *master, condition supervised.Condition) bool {
	i := m.instanceAt(condition.Addr)
	hasStarted := i != nil && i.reportedOnThisConnection() && !i.info.Loading
	return condition.Holds(c.now.Mono, supervised.Server{IsMonitored: i != nil, HasStarted: hasStarted})
}

// currentConditions returns the conditions that still hold, sorted by address.
func (c *Core) currentConditions(m *master) []supervised.Condition {
	if len(m.conditions) == 0 {
		return nil // sorting allocates, and this runs for every overview
	}
	// Each registration reorders the list, and readers need a stable order.
	sorted := slices.SortedStableFunc(slices.Values(m.conditions), func(a, b supervised.Condition) int {
		return strings.Compare(c.replicaName(a.Addr), c.replicaName(b.Addr))
	})
	return slices.DeleteFunc(sorted, func(condition supervised.Condition) bool { return !c.conditionHolds(m, condition) })
}

// newestRevision returns the highest revision of a live server, and whether it has counted every server. A server with a
// lower one has missed a rollout. Supervisors also relay the newest revision that they have learned from any Sentinel. Those
// numbers are ignored here, because they would circulate forever after a rollback.
//
// Rule: M-55.
func (c *Core) newestRevision(m *master) (newest int64, complete bool) {
	complete = true
	m.eachInstance(func(i *instance) {
		switch {
		case i.kind == kindPeer:
		case i.sdown || !i.process.Revision.IsCurrent(c.now.Mono):
			complete = false
		default:
			newest = max(newest, i.process.Revision.Own)
		}
	})
	return newest, complete
}

// recordJournal replaces the journal summary of the server at addr, and drops those of servers that have left the
// group.
func (m *master) recordJournal(addr replication.Addr, summary string) {
	m.journals = slices.DeleteFunc(m.journals, func(j supervised.Journal) bool { return m.instanceAt(j.Addr) == nil })
	m.journals.Set(addr, summary)
}

// recordFence returns the highest fence that a master has reported, and whether the server must learn it. It keeps that
// while the servers are down, so that one that has missed an import learns of it. Any other server may have another
// group's files, and so does not count.
//
// Rule: M-43.
func (m *master) recordFence(role membership.Role, text string) (highest membership.Fence, mustRelay bool) {
	number, _ := syntax.Int(text, 1, membership.MaxFence) // 0 if there is none
	if role == membership.Master {
		m.fence, m.knowsFence = max(m.fence, membership.Fence(number)), true
	}
	return m.fence, m.knowsFence && (m.fence > 0 || number > 0)
}

// journalField adds i's journal summary to its row in SENTINEL MASTER or REPLICAS, if its supervisor has reported one.
// Tools such as `gosentinel doctor` read it there.
func (t printer) journalField(i *instance) {
	if summary := i.of.journals.Of(i.addr); summary != "" {
		t.Str(timeline.SummaryField, summary)
	}
}

// journalReach returns the time range that the journals cover, so that the overview can show how far back a restore
// can go. It leaves out servers that are down, whose journals cannot be read.
func (m *master) journalReach() status.JournalReach {
	var summaries []string
	for _, j := range m.journals {
		if server := m.instanceAt(j.Addr); server != nil && !server.sdown {
			summaries = append(summaries, j.Summary)
		}
	}
	return supervised.JournalReach(summaries)
}
