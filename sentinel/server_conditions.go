package sentinel

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/rules/timeline"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/supervised"
	"gosentinel/sentinel/status"
)

// This file keeps what supervisors send with SENTINEL REGISTER: faults, which become findings, revisions and journals.
//
// Rule: M-26.

const (
	// conditionTTL is twice the longest pause that Kubernetes makes between the starts of a failing container.
	conditionTTL = 10 * time.Minute
	// maxConditions bounds the conditions of one master. It allows two for each of 32 servers.
	maxConditions = 64
)

// serverCondition is a fault that a supervisor has reported. It belongs to an address rather than an instance, because
// a failover replaces instances, and a server that has never started has none.
type serverCondition struct {
	addr       replication.Addr
	code       diagnose.Code
	text, step string // text ends with step
	reportedAt time.Duration
	monitored  bool // the server had an instance at that time
}

// supervisorReport is what a server's supervisor has reported about the running process.
type supervisorReport struct {
	supervised    bool // its supervisor has registered it
	isStopping    bool // according to its supervisor
	stoppingSince time.Duration
	// filesOutdatedUntil is when its supervisor's report of outdated files expires; 0 = there is none.
	filesOutdatedUntil time.Duration
	revision           supervised.Revision
	lastBackup         int64 // Unix seconds, according to its supervisor; 0 = none
}

// serverReports is what the supervisors of a group's servers have reported.
type serverReports struct {
	conditions []serverCondition
	journals   []serverJournal
	final      finalOffset
}

// finalOffset is where the replication stream of a stopping master process ends, and how long its
// supervisor lets it continue.
//
// Rule: M-28, M-73.
type finalOffset struct {
	runID, offset string
	stopTimeout   time.Duration // 0 = not reported
}

// recordConditions stores what one SENTINEL REGISTER reports about the server at addr. Each registration lists all
// current conditions, so an omitted one has ended, except for a failed start. Unknown servers outside a declared list
// are ignored.
func (c *Core) recordConditions(m *master, addr replication.Addr, runID string, texts map[string]string) {
	if runID == m.runID {
		milliseconds, _ := strconv.ParseInt(texts[membership.StopTimeout], 10, 32) // 0 if there is none
		m.final = finalOffset{runID, texts[membership.FinalOffset], time.Duration(milliseconds) * time.Millisecond}
	}
	m.conditions = slices.DeleteFunc(m.conditions, func(old serverCondition) bool {
		// A server in a crash loop registers while it loads, which does not show that it can start.
		withdrawn := old.addr.Same(addr) && old.code != diagnose.CodeStartFailed
		return withdrawn || !c.conditionHolds(m, old)
	})
	server := m.instanceAt(addr)
	monitored := server != nil
	if monitored {
		c.recordProcessReport(server, texts)
		m.recordJournal(addr, texts[membership.Journal])
	}
	if !monitored && c.isUndeclared(m.options.Servers, addr) {
		return
	}
	for _, code := range []diagnose.Code{diagnose.CodeDiskFull, diagnose.CodeStartFailed, diagnose.CodeReloadRejected, diagnose.CodeBackupOverdue, diagnose.CodeRewriteNeeded} {
		text := texts[code.String()]
		if text == "" {
			continue
		}
		condition := serverCondition{addr: addr, code: code, text: text, step: texts[code.String()+membership.StepSuffix], reportedAt: c.now.Mono, monitored: monitored}
		m.conditions = slices.DeleteFunc(m.conditions, func(old serverCondition) bool {
			return old.addr.Same(addr) && old.code == condition.code
		})
		if len(m.conditions) < maxConditions {
			m.conditions = append(m.conditions, condition)
		}
	}
}

// recordProcessReport stores the conditions that describe the state of a monitored server's process, and are no
// faults.
func (c *Core) recordProcessReport(server *instance, texts map[string]string) {
	server.process.revision = supervised.RevisionOf(texts, c.now.Mono)
	if !server.process.isStopping {
		server.process.stoppingSince = c.now.Mono
	}
	server.process.isStopping = texts[membership.StopRequested] != ""
	server.process.filesOutdatedUntil = 0
	if texts[membership.FilesOutdated] != "" {
		server.process.filesOutdatedUntil = c.now.Mono + filesReportTTL
	}
	server.process.lastBackup, _ = strconv.ParseInt(texts[membership.LastBackup], 10, 64) // 0 if there is none
}

// conditionHolds reports whether a reported fault still applies. It ends when its report expires or the server is
// removed, and a failed start also ends once the server has finished loading.
func (c *Core) conditionHolds(m *master, condition serverCondition) bool {
	if c.now.Mono-condition.reportedAt >= conditionTTL {
		return false
	}
	i := m.instanceAt(condition.addr)
	if i == nil {
		return !condition.monitored // a server that was removed from the group needs no repair
	}
	if condition.code != diagnose.CodeStartFailed {
		return true
	}
	hasStarted := i.reportedOnThisConnection() && !i.info.Loading
	return !hasStarted
}

// currentConditions returns the conditions that still hold, sorted by address.
func (c *Core) currentConditions(m *master) []serverCondition {
	if len(m.conditions) == 0 {
		return nil // sorting allocates, and this runs for every overview
	}
	// Each registration reorders the list, and readers need a stable order.
	sorted := slices.SortedStableFunc(slices.Values(m.conditions), func(a, b serverCondition) int {
		return strings.Compare(c.replicaName(a.addr), c.replicaName(b.addr))
	})
	return slices.DeleteFunc(sorted, func(condition serverCondition) bool { return !c.conditionHolds(m, condition) })
}

// noteSupervised records that a supervisor has registered the server.
func (r *supervisorReport) noteSupervised() { r.supervised = true }

// newestRevision returns the highest revision of a live server, and whether it has counted every server.
// It ignores relayed numbers, which would otherwise circulate forever after a rollback.
//
// Rule: M-55.
func (c *Core) newestRevision(m *master) (newest int64, complete bool) {
	complete = true
	m.eachInstance(func(i *instance) {
		switch {
		case i.kind == kindPeer:
		case i.sdown || !i.process.revision.IsCurrent(c.now.Mono):
			complete = false
		default:
			newest = max(newest, i.process.revision.Own)
		}
	})
	return newest, complete
}

// The Sentinel only relays the supervisors' journal summaries. No decision depends on them.
//
// Rule: M-85.

// serverJournal is a supervisor's summary of its journal. It belongs to an address, so that it outlasts the failover
// after that host's crash.
type serverJournal struct {
	addr    replication.Addr
	summary string
}

// recordJournal replaces the journal summary of the server at addr, and drops those of servers that have left the
// group.
func (m *master) recordJournal(addr replication.Addr, summary string) {
	m.journals = slices.DeleteFunc(m.journals, func(j serverJournal) bool { return j.addr.Same(addr) || m.instanceAt(j.addr) == nil })
	if summary != "" {
		m.journals = append(m.journals, serverJournal{addr, summary})
	}
}

// journalField adds i's journal summary to the current row, if its supervisor has reported one.
func (t printer) journalField(i *instance) {
	for _, j := range i.of.journals {
		if j.addr.Same(i.addr) {
			t.Str(timeline.SummaryField, j.summary)
			return
		}
	}
}

// journalReach returns the time range that the journals cover. It leaves out servers that are down, whose journals
// cannot be read.
func (m *master) journalReach() status.JournalReach {
	var summaries []string
	for _, j := range m.journals {
		if server := m.instanceAt(j.addr); server != nil && !server.sdown {
			summaries = append(summaries, j.summary)
		}
	}
	return supervised.JournalReach(summaries)
}
