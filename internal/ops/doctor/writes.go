package doctor

import (
	"fmt"
	"slices"
	"strconv"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/diagnosis"
)

// loading reports whether the master of g is loading its data set. Its replicas are then
// disconnected and its replication ID is provisional, so they cannot be judged.
func (l *look) loading(g group) bool {
	master := g.master(l)
	if master == nil || master.Info["loading"] != "1" {
		return len(g.views) > 0 && g.newest().Loading
	}
	return true
}

// unlessLoading is the groups whose replicas can be judged; the others are noted.
func (l *look) unlessLoading() (groups []group) {
	for _, g := range l.groups {
		if l.loading(g) {
			l.skip(g.name, "the master is loading its data set")
			continue
		}
		groups = append(groups, g)
	}
	return groups
}

func (l *look) masterLoading() {
	for _, g := range l.groups {
		if !l.loading(g) {
			continue
		}
		v := g.newest()
		evidence := quote(v.at.Address, "SENTINEL EXPLAIN "+g.name, "the master replies LOADING")
		if m := g.master(l); m != nil && m.Info["loading"] == "1" {
			evidence = quote(m.Address, "INFO persistence", "loading 1, loading_loaded_perc "+m.Info["loading_loaded_perc"])
		}
		l.find(Error, g.name, "the master "+v.Fields.Address()+" is loading its data set and rejects commands; Sentinels do not fail over for that",
			note("wait until it has loaded; the replicas then reconnect automatically"), evidence)
	}
}

// minReplicas is how many replicas an instance needs to accept writes. Either setting at 0 turns the limit off.
func minReplicas(i *Instance) int64 {
	if i.Config["min-replicas-max-lag"] == "0" {
		return 0
	}
	return i.Config.Number("min-replicas-to-write")
}

// linked is how many replicas replicate directly from the master now.
func (l *look) linked(v view) (n int) {
	for _, r := range v.Replicas {
		if !r.Down() && r["master-link-status"] == "ok" && l.same(following(r), v.Fields.Address()) {
			n++
		}
	}
	return n
}

func (l *look) unfenced() {
	for _, g := range l.unlessLoading() {
		if g.isSynchronous() {
			continue // proxies acknowledge nothing that an isolated master accepts
		}
		var open, evidence []string
		var fix script
		for _, i := range l.configured(g) {
			// A node that was just promoted has no replica, and would refuse writes (cluster.md, 3.4).
			if minReplicas(i) > 0 || i.IsNode() {
				continue
			}
			if l.skipWithout(i, "min-replicas-to-write") {
				continue
			}
			open = append(open, i.Address)
			off := "min-replicas-to-write"
			if i.Config["min-replicas-max-lag"] == "0" {
				off = "min-replicas-max-lag"
				fix = steps(fix, l.setOption(i, off, "10"))
			}
			fix = steps(fix, l.configSet(i, "min-replicas-to-write", "1"))
			evidence = append(evidence, quote(i.Address, "CONFIG GET "+off, "0"))
		}
		if open == nil || len(g.instances) < 2 || len(g.views) == 0 {
			continue
		}
		severity := Warning
		fix = steps(fix, note("this limits the loss to min-replicas-max-lag seconds of writes, but a master with no connected replica rejects writes"))
		if l.linked(g.newest()) < 2 {
			severity, fix = Info, note("connect a second replica, then run doctor again. With fewer, min-replicas-to-write would make the remaining server reject writes after any crash")
		}
		l.find(severity, g.name, "as master, "+list(open)+" would keep accepting writes during a network partition; those writes are lost after a failover", fix, evidence...)
	}
}

// writesRefused finds a min-replicas-to-write that is not met now, or cannot be after a failover.
func (l *look) writesRefused() {
	for _, g := range l.unlessLoading() {
		if len(g.views) == 0 || g.isFenced() {
			continue
		}
		left := int64(max(len(g.newest().Replicas)-1, 0)) // the replicas of a new master
		var strict, evidence []string
		var lower script
		for _, i := range l.configured(g) {
			if minReplicas(i) > left {
				strict = append(strict, i.Address)
				lower = steps(lower, l.configSet(i, "min-replicas-to-write", strconv.FormatInt(left, 10)))
				evidence = append(evidence, quote(i.Address, "CONFIG GET min-replicas-to-write", i.Config["min-replicas-to-write"]))
			}
		}
		if lower != nil {
			lower = steps(note("add a replica, or lower the limit as follows; an isolated master can then accept more writes that a failover loses"), lower)
		}
		if m := g.master(l); m != nil && m.rejectsWrites() {
			good := m.Info["min_slaves_good_slaves"]
			l.find(Error, g.name, "the master "+m.Address+" rejects writes (NOREPLICAS): it has fewer good replicas than min-replicas-to-write",
				steps(note("start or reconnect the replicas that are down or lagging"), lower), append(evidence, quote(m.Address, "INFO replication", "min_slaves_good_slaves "+good))...)
		}
		// Also while writes are rejected: doctor reports only what both of its passes find.
		if strict != nil && len(g.newest().Replicas) > 0 {
			l.find(Warning, g.name, fmt.Sprintf("after a crash of the master, the new master has %s, too few for min-replicas-to-write on %s; it would reject writes",
				plural.Count(int(left), "replica"), list(strict)), lower, evidence...)
		}
	}
}

// isFenced reports whether the limit is an import's, which the Sentinels' finding explains.
func (g group) isFenced() bool {
	isFence := func(p Problem) bool { return p.Code == diagnosis.Fenced && p.Master == g.name }
	return slices.ContainsFunc(g.views, func(v view) bool { return slices.ContainsFunc(v.at.Problems, isFence) })
}

func (i *Instance) rejectsWrites() bool {
	good, limited := i.Info.Int("min_slaves_good_slaves")
	return limited && i.Info["role"] == "master" && good < max(minReplicas(i), 1)
}
