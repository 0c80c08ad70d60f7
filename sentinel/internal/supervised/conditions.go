package supervised

import (
	"slices"
	"time"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
)

const (
	// ConditionTTL is twice the longest pause that Kubernetes makes between the starts of a failing container.
	ConditionTTL = 10 * time.Minute
	// maxConditions bounds the conditions of one master. It allows two for each of 32 servers.
	maxConditions = 64
)

// Condition is a fault that a supervisor has reported. It belongs to an address rather than an instance, because
// a failover replaces instances, and a server that has never started has none.
//
// Rule: M-26.
type Condition struct {
	Addr         replication.Addr
	Code         diagnose.Code
	Text, Step   string // Text ends with Step
	reportedAt   time.Duration
	wasMonitored bool // the server had an instance at that time
}

// Server is what a Sentinel knows now about the server of a Condition.
type Server struct {
	IsMonitored bool
	HasStarted  bool // it has reported on the current connection that it is not loading
}

// Holds reports whether the fault still applies. It ends when its report expires or the server is removed, and a
// failed start also ends once the server has finished loading.
func (c *Condition) Holds(now time.Duration, server Server) bool {
	switch {
	case now-c.reportedAt >= ConditionTTL:
		return false
	case !server.IsMonitored:
		return !c.wasMonitored // a server that was removed from the group needs no repair
	}
	return c.Code != diagnose.CodeStartFailed || !server.HasStarted
}

// Conditions are the faults of a group's servers, in the order of their reports.
type Conditions []Condition

// Withdraw drops the faults that a new registration of the server at addr supersedes. A failed start stays: a server
// in a crash loop registers while it loads, which does not show that it can start.
func (all *Conditions) Withdraw(addr replication.Addr) {
	*all = slices.DeleteFunc(*all, func(old Condition) bool { return old.Addr.Same(addr) && old.Code != diagnose.CodeStartFailed })
}

// Add stores the faults among the texts that the server at addr has registered, as far as the limit allows.
func (all *Conditions) Add(addr replication.Addr, texts map[string]string, isMonitored bool, now time.Duration) {
	for _, code := range []diagnose.Code{diagnose.CodeDiskFull, diagnose.CodeStartFailed, diagnose.CodeReloadRejected, diagnose.CodeBackupOverdue, diagnose.CodeRewriteNeeded} {
		text := texts[code.String()]
		if text == "" {
			continue
		}
		*all = slices.DeleteFunc(*all, func(old Condition) bool { return old.Addr.Same(addr) && old.Code == code })
		if len(*all) < maxConditions {
			step := texts[code.String()+membership.StepSuffix]
			*all = append(*all, Condition{Addr: addr, Code: code, Text: text, Step: step, reportedAt: now, wasMonitored: isMonitored})
		}
	}
}
