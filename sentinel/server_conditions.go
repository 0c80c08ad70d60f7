package sentinel

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/status"
)

// This file keeps the conditions that supervisors send with SENTINEL REGISTER. They become findings.
//
// Rule: M-26.

const (
	// conditionTTL is twice the longest pause that Kubernetes makes between the starts of a failing container.
	conditionTTL = 10 * time.Minute
	// maxConditions bounds the conditions of one master. It allows two for each of 32 servers.
	maxConditions = 64
)

// serverCondition belongs to an address rather than an instance, because a failover replaces
// instances, and a server that has never started has none.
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
	revision           revisionReport
	lastBackup         int64 // Unix seconds, according to its supervisor; 0 = none
}

// serverReports is what the supervisors of a group's servers have reported.
type serverReports struct {
	conditions []serverCondition // reported by supervisors (M-26)
	journals   []serverJournal
	final      finalOffset
}

// parseConditions returns the texts of [CONDITION code text]... by code. A later release may send other codes.
func parseConditions(args [][]byte) (texts map[string]string, ok bool) {
	const clauseWords = 3
	texts = map[string]string{}
	for clause := range slices.Chunk(args, clauseWords) {
		if len(clause) != clauseWords || !strings.EqualFold(string(clause[0]), "condition") {
			return nil, false
		}
		texts[string(clause[1])] = membership.ConditionText(string(clause[2]))
	}
	return texts, true
}

// finalOffset is where the replication stream of a stopping master process ends, and how long its
// supervisor lets it continue.
//
// Rule: M-28, M-73.
type finalOffset struct {
	runID, offset string
	stopTimeout   time.Duration // 0 = not reported
}

// recordConditions replaces the conditions of the server at addr.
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
		c.recordRevision(server, texts)
		if !server.process.isStopping {
			server.process.stoppingSince = c.now.Mono
		}
		server.process.isStopping = texts[membership.StopRequested] != ""
		server.process.filesOutdatedUntil = 0
		if texts[membership.FilesOutdated] != "" {
			server.process.filesOutdatedUntil = c.now.Mono + filesReportTTL
		}
		m.recordJournal(addr, texts[membership.Journal])
		server.process.lastBackup, _ = strconv.ParseInt(texts[membership.LastBackup], 10, 64) // 0 if there is none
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

// startFailures lists the servers that their supervisors cannot start.
func (e explainer) startFailures() (reasons []status.Reason) {
	for _, condition := range e.c.currentConditions(e.m) {
		if condition.code != diagnose.CodeStartFailed {
			continue
		}
		address := e.c.replicaName(condition.addr)
		text := "server " + address + " " + condition.text
		// For a cluster node, the repair can be a failover.
		if e.m.shard == nil {
			text = "repair this before you force a failover: " + text
		}
		reasons = append(reasons, status.Reason{Code: "start_failed", OK: status.Bad, Rule: "M-26", Data: facts("address", address), Text: text})
	}
	return reasons
}

// noteSupervised records that a supervisor has registered the server.
func (r *supervisorReport) noteSupervised() { r.supervised = true }
