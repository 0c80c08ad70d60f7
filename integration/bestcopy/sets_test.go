package bestcopy

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	// shortTimeout is the usual failover-timeout, and so the bounded wait for a better copy.
	shortTimeout = 6 * time.Second
	// longTimeout is used where a server must return within the wait even on a busy machine.
	longTimeout = 30 * time.Second

	// lateAbsence outlasts downAfter and shortTimeout together.
	lateAbsence = 15 * time.Second
	// longAbsence also outlasts the peer's wait. The peer fails over a master that reports the role
	// of a replica after downAfter and 20 s, and a split vote adds twice shortTimeout.
	longAbsence = 45 * time.Second
	// briefAbsence outlasts downAfter and the sync delay, but not longTimeout.
	briefAbsence = 8 * time.Second
	// retirement is how long a retired replica has been down when the fault begins.
	retirement = lateAbsence
)

var (
	masterQuick      = fault{name: "master_quick", outages: []outage{{role: theMaster}}}
	masterSlow       = fault{name: "master_slow", outages: []outage{{role: theMaster, absence: 10 * time.Second}}}
	masterAndReplica = fault{name: "master_and_replica", outages: []outage{{role: firstReplica}, {role: theMaster}}}

	replicasDuringOutage = fault{name: "replicas_during_outage", outages: []outage{
		{role: firstReplica}, {role: secondReplica}, {role: theMaster, absence: lateAbsence}}}
	allTogether = fault{name: "all_together", stopsSentinels: true, outages: []outage{
		{role: theMaster}, {role: firstReplica}, {role: secondReplica}}}
	allMasterLate = fault{name: "all_master_late", stopsSentinels: true, outages: []outage{
		{role: firstReplica}, {role: secondReplica}, {role: theMaster, absence: lateAbsence}}}
	allMasterLost = fault{name: "all_master_lost", stopsSentinels: true, outages: []outage{
		{role: firstReplica}, {role: secondReplica}, {role: theMaster, absence: never}}}
	replicasReturnEmpty = fault{name: "replicas_return_empty", stopsSentinels: true, outages: []outage{
		{role: firstReplica, wiped: true}, {role: secondReplica, wiped: true}, {role: theMaster, absence: lateAbsence}}}
	masterReturnsEmpty = fault{name: "master_returns_empty", stopsSentinels: true, outages: []outage{
		{role: firstReplica}, {role: secondReplica}, {role: theMaster, absence: lateAbsence, wiped: true}}}
)

var (
	rewrittenFirst = layout{}
	rewrittenMoved = layout{moved: true}
	fixedFirst     = layout{fixed: true}
	fixedMoved     = layout{fixed: true, moved: true}

	// mainLayouts are a master that restarts as a master, and one that restarts as a replica.
	mainLayouts    = []layout{rewrittenFirst, fixedMoved}
	allPersistence = []persistence{memoryOnly, snapshots, appendOnly}
)

// newScenario returns a crash in a group of three servers whose snapshots are equally old.
func newScenario(set string, p persistence, l layout, f fault) scenario {
	return scenario{
		set:             set,
		servers:         3,
		persistence:     p,
		layout:          l,
		snapshotWrites:  [3]int{100, 100, 100},
		fault:           f,
		failoverTimeout: shortTimeout,
	}
}

// combine returns every combination in which some data survives, after adjust has changed it.
func combine(set string, modes []persistence, layouts []layout, faults []fault, adjust func(*scenario)) []scenario {
	var all []scenario
	for _, p := range modes {
		for _, l := range layouts {
			for _, f := range faults {
				s := newScenario(set, p, l, f)
				adjust(&s)
				if s.best() > 0 {
					all = append(all, s)
				}
			}
		}
	}
	return all
}

// baseSet is three servers with default replication settings. It omits rewrittenMoved, which equals
// rewrittenFirst while the Sentinels keep their files. Only a snapshot depends on the stop signal.
func baseSet() []scenario {
	layouts := []layout{rewrittenFirst, fixedFirst, fixedMoved}
	faults := []fault{masterQuick, masterSlow, masterAndReplica, replicasDuringOutage, allTogether,
		allMasterLate, allMasterLost, replicasReturnEmpty, masterReturnsEmpty}
	return slices.Concat(
		combine("base", allPersistence, layouts, faults, func(*scenario) {}),
		combine("base", []persistence{snapshots}, layouts, faults, func(s *scenario) { s.clean = true }),
	)
}

// pairSet is a master with one replica.
func pairSet() []scenario {
	faults := []fault{masterQuick, masterSlow, masterAndReplica, allMasterLost, replicasReturnEmpty, masterReturnsEmpty}
	return combine("pair", allPersistence, mainLayouts, faults, func(s *scenario) { s.servers = 2 })
}

// arrival is when the server with the newest snapshot returns, and when the others do.
type arrival struct {
	name            string
	newest, others  time.Duration
	failoverTimeout time.Duration
}

var (
	together    = arrival{name: "together", failoverTimeout: longTimeout}
	newestEarly = arrival{name: "early", others: lateAbsence, failoverTimeout: shortTimeout}
	newestLast  = arrival{name: "in_time", newest: briefAbsence, failoverTimeout: longTimeout}
	newestLate  = arrival{name: "late", newest: longAbsence, failoverTimeout: shortTimeout}
)

// unequalScenario crashes all servers, each with a snapshot of a different age.
func unequalScenario(servers int, l layout, newest role, a arrival, sentinels sentinelFault) scenario {
	f := fault{name: fmt.Sprintf("%s_of_%d_%s", newest, servers, a.name)}
	s := newScenario("unequal", snapshots, l, f)
	s.servers = servers
	s.sentinels = sentinels
	s.failoverTimeout = a.failoverTimeout
	s.diskless = true
	for r := range role(servers) {
		age := (int(r-newest) + servers) % servers
		s.snapshotWrites[r] = 700 - 300*age
		o := outage{role: r, absence: a.others}
		if r == newest {
			o.absence = a.newest
		}
		s.fault.outages = append(s.fault.outages, o)
	}
	return s
}

func unequalSet() []scenario {
	var all []scenario
	for _, l := range mainLayouts {
		for newest := range role(3) {
			for _, a := range []arrival{together, newestEarly, newestLast, newestLate} {
				all = append(all, unequalScenario(3, l, newest, a, restartAtOnset))
			}
			for _, a := range []arrival{together, newestLast} {
				all = append(all, unequalScenario(3, l, newest, a, ""))
			}
		}
		for newest := range role(2) {
			all = append(all, unequalScenario(2, l, newest, newestLast, restartAtOnset))
		}
	}
	return all
}

// sentinelSet restarts the Sentinels, with and without their files. In each scenario the server
// that the original files name returns, because otherwise no Sentinel could find the group.
func sentinelSet() []scenario {
	const set = "sentinels"
	with := func(f sentinelFault) func(*scenario) {
		return func(s *scenario) {
			s.sentinels = f
			s.diskless = true
		}
	}
	stored := []persistence{snapshots, appendOnly}
	rewritten := []layout{rewrittenFirst, rewrittenMoved}
	return slices.Concat(
		combine(set, allPersistence, mainLayouts, []fault{masterQuick}, with(restartAtOnset)),
		combine(set, allPersistence, mainLayouts, []fault{masterSlow, replicasDuringOutage}, with(restartMidway)),
		combine(set, []persistence{snapshots}, mainLayouts, []fault{allMasterLost, masterReturnsEmpty}, with(oneLosesFile)),
		combine(set, stored, rewritten, []fault{masterSlow, allTogether, masterReturnsEmpty}, with(allLoseFiles)),
		combine(set, stored, []layout{fixedMoved}, []fault{allTogether, masterReturnsEmpty}, with(allLoseFiles)),
	)
}

// synchronousSet omits allMasterLost, in which synchronous mode waits for an operator by design.
func synchronousSet() []scenario {
	const set = "synchronous"
	layouts := []layout{rewrittenFirst}
	faults := []fault{masterQuick, masterSlow, masterAndReplica, replicasDuringOutage, allTogether,
		allMasterLate, replicasReturnEmpty, masterReturnsEmpty}
	all := slices.Concat(
		combine(set, allPersistence, layouts, faults, func(*scenario) {}),
		combine(set, []persistence{snapshots}, layouts, faults, func(s *scenario) { s.clean = true }),
	)
	for newest := range role(3) {
		all = append(all, unequalScenario(3, rewrittenFirst, newest, together, restartAtOnset))
	}
	for k := range all {
		all[k].set = set
		all[k].synchronous = true
	}
	return all
}

// restoreSet stops all servers, gives the master a backup and starts it before its replicas.
func restoreSet() []scenario {
	var all []scenario
	for _, replicas := range []struct {
		name string
		outage
	}{{"kept", outage{}}, {"wiped", outage{wiped: true}}, {"restored", outage{restored: true}}} {
		for _, absence := range []time.Duration{0, briefAbsence} {
			f := fault{name: fmt.Sprintf("replicas_%s_after_%v", replicas.name, absence)}
			f.outages = []outage{{role: theMaster, absence: absence, restored: true}}
			for _, r := range []role{firstReplica, secondReplica} {
				o := replicas.outage
				o.role, o.absence = r, absence
				f.outages = append(f.outages, o)
			}
			for _, sentinels := range []sentinelFault{"", restartAtOnset} {
				s := newScenario("restores", snapshots, rewrittenFirst, f)
				s.clean = true
				s.sentinels = sentinels
				all = append(all, s)
			}
		}
	}
	return all
}

// retiredSet is a pair whose Sentinels remember a third server. It includes caches that lose all
// data, because they must serve again too.
func retiredSet() []scenario {
	recreated := fault{name: "recreated", outages: []outage{{role: firstReplica, wiped: true}, {role: theMaster, wiped: true}}}
	var all []scenario
	for _, p := range allPersistence {
		for _, l := range mainLayouts {
			for _, f := range []fault{masterAndReplica, masterReturnsEmpty, recreated} {
				s := newScenario("retired", p, l, f)
				s.servers = 2
				s.retired = true
				all = append(all, s)
			}
		}
	}
	return all
}

func allScenarios() []scenario {
	return slices.Concat(baseSet(), pairSet(), unequalSet(), sentinelSet(), synchronousSet(), restoreSet(), retiredSet())
}

// sample names the scenarios that run by default. None of them has an exemption.
var sample = []string{
	"base/none/rewritten/first/kill/master_quick",
	"base/rdb/fixed/moved/kill/master_quick",
	"base/rdb/rewritten/first/term/all_master_lost",
	"base/rdb/fixed/first/kill/replicas_return_empty",
	"base/aof/rewritten/first/kill/master_returns_empty",
	"pair/aof/rewritten/first/kill/all_master_lost",
	"unequal/rdb/rewritten/first/kill/master_of_3_in_time/restart",
	"unequal/rdb/rewritten/first/kill/replica2_of_3_early/restart",
	"sentinels/rdb/rewritten/first/kill/replicas_during_outage/restart_midway",
	"sentinels/aof/rewritten/moved/kill/all_together/all_lose_files",
	"synchronous/aof/rewritten/first/kill/master_and_replica",
	"restores/rdb/rewritten/first/term/replicas_kept_after_0s",
	"restores/rdb/rewritten/first/term/replicas_kept_after_0s/restart",
	"retired/rdb/fixed/moved/kill/recreated",
}

func TestScenarioSets(t *testing.T) {
	t.Parallel()
	assert.Len(t, baseSet(), 90)
	exemptions := map[string]string{}
	for _, s := range allScenarios() {
		require.NotContains(t, exemptions, s.name(), "two scenarios have the same name")
		_, exemption := s.required()
		exemptions[s.name()] = exemption
		if s.set == "base" || s.set == "pair" {
			assert.Empty(t, exemption, s.name())
		}
	}
	for _, name := range sample {
		assert.Contains(t, exemptions, name)
		assert.Empty(t, exemptions[name], name)
	}
}
