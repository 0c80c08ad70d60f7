package doctor

import (
	"cmp"
	"slices"
	"strings"

	"gosentinel/internal/rules/divergence"
	"gosentinel/replication"
)

// countsCaveat states the limits of the evidence.
const countsCaveat = "doctor sees only command counts: they show no options or keys, start at 0 after a restart or CONFIG RESETSTAT, " +
	"and after a failover include what this server applied as a replica. The finding can therefore remain with the workaround; --skip omits its check"

// Rule: M-38.
func (l *look) replicaDivergence() {
	for _, g := range l.groups {
		servers := l.answering(g)
		for _, bug := range divergence.Bugs {
			when := "after a failover, even in synchronous mode"
			if !slices.Contains(bug.Copies, divergence.PromptReplica) {
				when = "after a failover to a replica that had lagged"
			}
			l.reportBug(g, servers, bug, divergence.LateReplica, when)
		}
	}
}

// Rule: M-37.
func (l *look) fieldTTLReplay() {
	for _, g := range l.groups {
		servers := l.answering(g)
		if !slices.ContainsFunc(servers, func(i *Instance) bool { return i.Info["aof_enabled"] == "1" }) {
			continue
		}
		for _, bug := range divergence.Bugs {
			if bug.Needs == divergence.FieldTTLs {
				l.reportBug(g, servers, bug, divergence.Replay, "after a crash of all servers, even with appendfsync always")
			}
		}
	}
}

// reportBug reports a bug if any server has it and the master has run one of its commands. The
// replicas' counts would mislead, because a master replicates some commands as others.
func (l *look) reportBug(g group, servers []*Instance, bug divergence.Bug, kind divergence.Copy, when string) {
	affected := slices.IndexFunc(servers, func(i *Instance) bool { return bug.Affects(replication.VersionOf(i.Info), kind) })
	master := g.master(l)
	if affected < 0 || master == nil {
		return
	}
	counts := master.callCounts(bug.Commands...)
	if len(counts) == 0 || !master.uses(bug.Needs) {
		return
	}
	observed := strings.Join(counts, ", ")
	if bug.Needs != "" {
		observed += "; it has or had " + string(bug.Needs)
	}
	severity := Info
	if bug.LosesValues {
		severity = Warning
	}
	sentence := "if clients use " + bug.Trigger + ", a bug of " + replication.VersionOf(servers[affected].Info).String() + " can change the data " + when + ": " + bug.Effect
	l.find(severity, g.name, strings.ReplaceAll(sentence, "`", ""), steps(note(bug.Workaround), note(countsCaveat)), quote(master.Address, "INFO", observed))
}

// uses reports whether the keyspace or the command counts show a feature. Every server uses "".
// A command that is only useful with the feature is evidence enough: the keyspace shows no TTL
// that has passed or been removed, and a promoted replica may not have applied the command that set it.
func (i *Instance) uses(feature divergence.Feature) bool {
	switch feature {
	case divergence.KeyTTLs:
		return i.hasKeysWith("expires") || len(i.callCounts("EXPIRE", "PEXPIRE", "SETEX", "PSETEX", "GETEX")) > 0
	case divergence.FieldTTLs:
		// HSETEX is no evidence, because HINCRBYFLOAT is replicated as that.
		return i.hasKeysWith("subexpiry") || len(i.callCounts("HEXPIRE", "HPEXPIRE", "HEXPIREAT", "HPEXPIREAT", "HGETEX", "HPERSIST")) > 0
	case divergence.ConsumerGroups:
		return len(i.callCounts("XGROUP|CREATE", "XREADGROUP", "XCLAIM", "XAUTOCLAIM", "XACK", "XACKDEL")) > 0
	}
	return true
}

// hasKeysWith reports whether a counter of INFO keyspace is above 0 in any database.
func (i *Instance) hasKeysWith(counter string) bool {
	for _, value := range i.Info { // in any order: any match gives the same result
		_, count, isKeyspace := strings.Cut(value, ","+counter+"=")
		if isKeyspace && !strings.HasPrefix(count, "0") {
			return true
		}
	}
	return false
}

// callCounts returns a text such as "VADD calls=3" for each of the commands that the server has executed.
func (i *Instance) callCounts(commands ...string) (counts []string) {
	for _, name := range commands {
		// A module's command keeps the case in which it was registered.
		stats := cmp.Or(i.Commands["cmdstat_"+strings.ToLower(name)], i.Commands["cmdstat_"+name])
		calls, _, _ := strings.Cut(stats, ",")
		if calls != "" && calls != "calls=0" {
			counts = append(counts, name+" "+calls)
		}
	}
	return counts
}
