package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
)

// answering are the instances of a group that told their INFO; the others are noted.
func (l *look) answering(g group) (all []*Instance) {
	for _, i := range g.instances {
		if len(i.Info) == 0 {
			l.skipInstance(i, i.Address, i.Refusal)
			continue
		}
		all = append(all, i)
	}
	return all
}

// configured are those that told their settings, too.
func (l *look) configured(g group) (all []*Instance) {
	for _, i := range l.answering(g) {
		if i.Config == nil {
			l.skip(i.Address, "CONFIG GET is not permitted")
			continue
		}
		all = append(all, i)
	}
	return all
}

func (l *look) otherDataSet() {
	for _, g := range l.unlessLoading() {
		master := g.master(l)
		for _, i := range l.answering(g) {
			if master == nil || i == master || i.Info["role"] != "slave" || len(master.Info) == 0 || i.Info["master_sync_in_progress"] == "1" || i.Info["loading"] == "1" {
				continue
			}
			if master.Info["role"] == "slave" {
				continue // during a cold start, each server has a random replication ID
			}
			id := i.Info["master_replid"]
			if id == "" || id == master.Info["master_replid"] || id == master.Info["master_replid2"] {
				continue
			}
			l.find(Error, i.Address, "this replica holds a different data set than the master of "+g.name+"; promoting it would replace the master's data",
				note("find out why it does not synchronize (its log, masterauth, master_link_status "+i.Info["master_link_status"]+"); the next full resynchronization replaces its data"),
				quote(i.Address, "INFO replication", "master_replid "+short(id)), quote(master.Address, "INFO replication", "master_replid "+short(master.Info["master_replid"])))
		}
	}
}

func (l *look) writableReplica() {
	for _, g := range l.groups {
		for _, i := range l.configured(g) {
			if i.Config["replica-read-only"] == "no" {
				l.find(Warning, i.Address, "this instance accepts writes as a replica; they are not replicated, and the next full resynchronization deletes them", l.configSet(i, "replica-read-only", "yes"),
					quote(i.Address, "CONFIG GET replica-read-only", "no"))
			}
		}
	}
}

// sees returns the Sentinels that have an instance as down, or report a connection error for it.
func (g *group) sees(l *look, i *Instance) (down []view) {
	for _, v := range g.views {
		for _, f := range append([]Fields{v.Fields}, v.Replicas...) {
			_, failing := v.ConnectionErrors[f.Address()]
			if l.same(f.Address(), i.Address) && (f.Down() || failing) {
				down = append(down, v)
				break
			}
		}
	}
	return down
}

// shut tells whether an instance answers us, or refuses us, and some Sentinel has it as down.
func (l *look) shut(g group, address string) bool {
	return slices.ContainsFunc(g.instances, func(i *Instance) bool {
		// A server that is loading, or cannot write its files, replies to every client's PING with an error.
		failsPing := i.Info["loading"] == "1" || (i.Resources != nil && i.Resources.PersistenceError != "")
		return l.same(i.Address, address) && (i.Refusal == "" || i.Code != "") && !failsPing && g.sees(l, i) != nil
	})
}

// rights are the answers of one kind to what Sentinel sends to an instance.
func (l *look) rights(found func(g group, i *Instance, refused []Right), is func(answer string) bool) {
	for _, g := range l.groups {
		for _, i := range g.instances {
			if i.Untested != "" {
				l.skip(i.Address, i.Untested)
				continue
			}
			if i.Rights == nil {
				if i.Barred == "" {
					l.skip(i.Address, "Sentinel's credentials are unknown; pass its configuration file with --config")
				}
				continue
			}
			if r := i.Rights[0]; i.IsNode() && r.Known == "MULTI" && r.Answer != "QUEUED" {
				l.skip(i.Address, "testing ACL permissions requires MULTI, although Sentinel does not use it on cluster nodes: "+command("ACL", "SETUSER", i.User, "+multi")[0])
				continue
			}
			var refused []Right
			for _, r := range i.Rights {
				if is(r.Answer) {
					refused = append(refused, r)
				}
			}
			if refused != nil {
				found(g, i, refused)
			}
		}
	}
}

func (l *look) sentinelACL() {
	l.rights(func(_ group, i *Instance, refused []Right) {
		var rules, names, evidence []string
		for _, r := range refused {
			if !slices.Contains(rules, r.Rule) {
				rules = append(rules, r.Rule)
			}
			names = append(names, r.Command)
			evidence = append(evidence, quote(i.Address, "MULTI, "+r.Command, r.Answer))
		}
		grant := l.grant(i, i.User, rules...)
		if refused[0].Known == "MULTI" { // nothing else could be tested
			grant = l.grantAll(i)
		}
		l.find(Error, i.Address, "Sentinel's user "+i.User+" lacks the ACL permission for "+list(names)+", which a failover needs",
			steps(grant, l.aclSave(i)), evidence...)
	}, func(answer string) bool { return strings.HasPrefix(answer, "NOPERM") })
}

func (l *look) renamedCommands() {
	l.rights(func(g group, i *Instance, refused []Right) {
		var names, evidence []string
		fix := note("a Sentinel uses one name for all instances of a master, so rename commands alike on all of them. Then put the new names in these variables and run:")
		for _, r := range refused {
			if slices.Contains(names, r.Known) {
				continue
			}
			names = append(names, r.Known)
			for _, v := range g.views {
				fix = steps(fix, l.onSentinel(v.at, "SET", l.target(g.name), "rename-command", r.Known).withVariable("", "RENAMED_"+r.Known).disabled())
			}
			evidence = append(evidence, quote(i.Address, "MULTI, "+r.Command, r.Answer))
		}
		l.find(Error, i.Address, "Sentinel sends "+list(names)+", which "+plural.Form(len(names), "is", "are")+" renamed or disabled on this instance", fix, evidence...)
	}, func(answer string) bool { return strings.Contains(answer, "unknown command") })
}

func (l *look) emptyRestart() {
	for _, g := range l.groups {
		if g.isSynchronous() {
			continue // its remedies are not enough there; see sync-restart
		}
		for _, i := range l.configured(g) {
			supervised := i.Info["process_supervised"]
			if i.Config["save"] != "" || i.Config["appendonly"] != "no" || supervised == "" || supervised == "no" {
				continue
			}
			if l.failsOverRestart(g) {
				continue
			}
			l.find(Error, i.Address, "this instance has no persistence and restarts automatically: as master it can return empty, and its replicas then lose their data too if they synchronize before the Sentinels replace it",
				steps(l.configSet(i, "appendonly", "yes"), note("or, without persistence, keep lost-master auto and a repl-diskless-sync-delay of 5, so that gosentinel replaces an empty master in time; Redis Sentinel needs master-reboot-down-after-period")),
				quote(i.Address, "CONFIG GET save appendonly", "none, no"), quote(i.Address, "INFO server", "process_supervised "+supervised))
		}
	}
}

// failsOverRestart reports whether master-reboot-down-after-period is set: on every Sentinel
// that reports its settings or, if none does, in the file.
func (l *look) failsOverRestart(g group) bool {
	set := l.File != nil && l.File.RebootPeriod[g.name] > 0
	for _, v := range g.views {
		if row := v.at.setting(g.name, "master-reboot-down-after-period"); row != nil {
			if set = row.Number("value") > 0; !set {
				break
			}
		}
	}
	return set
}

// minDownAfter is below what any hiccup of a host is a failover.
const minDownAfter = 500 * time.Millisecond

// neededDownAfter is the shortest down-after that outlasts the normal stalls of g.
func (l *look) neededDownAfter(g group) (need time.Duration, why string, evidence []string) {
	if g.ofNodes() && !slices.ContainsFunc(l.clusters(), func(c Cluster) bool { return c.Failover == "fast" && slices.Contains(c.Shards, g.name) }) {
		return 0, "", nil // only at that level is a shard's master replaced for a timeout
	}
	need, why = minDownAfter, "a brief stall of a healthy host can last longer"
	for _, i := range g.instances {
		if fork := 2 * time.Duration(i.Info.Number("latest_fork_usec")) * time.Microsecond; fork > need {
			need, why = (fork + time.Millisecond - 1).Truncate(time.Millisecond), "a fork on "+i.Address+" takes more than half of that"
			evidence = append(evidence, quote(i.Address, "INFO stats", "latest_fork_usec "+i.Info["latest_fork_usec"]))
		}
		busy := cmp.Or(i.Config["busy-reply-threshold"], i.Config["lua-time-limit"])
		if limit := (Fields{"": busy}).Millis(""); limit > need {
			need, why = limit, "a script can block "+i.Address+" for longer"
			evidence = append(evidence, quote(i.Address, "CONFIG GET busy-reply-threshold", busy))
		}
	}
	return need, why, evidence
}

func (l *look) downAfter() {
	const option = "down-after-milliseconds"
	for _, g := range l.groups {
		need, why, evidence := l.neededDownAfter(g)
		if len(g.views) == 0 || need == 0 {
			continue
		}
		l.answering(g) // notes those whose stalls are unknown
		v := g.newest()
		if have := v.Fields.Millis(option); have < need {
			l.find(Warning, g.name, fmt.Sprintf("the master is failed over after %s without a reply, but %s; use at least %s", have, why, need), l.sentinelSetAll(g, option, l.recommended(g, option)),
				append([]string{quote(v.at.Address, "SENTINEL MASTER "+g.name, option+" "+v.Fields[option])}, evidence...)...)
		}
	}
}

// outage is how long a replica is without its master beyond down-after: a failover and the
// restart of a host.
const outage = time.Minute

func (l *look) backlog() {
	for _, g := range l.groups {
		master := g.master(l)
		if master == nil || master.Config == nil || master.Rate < 0 {
			l.skipInstance(master, g.name, "could not read the master's settings and replication offset")
			continue
		}
		if l.skipWithout(master, "repl-backlog-size") {
			continue
		}
		gone := g.newest().Fields.Millis("down-after-milliseconds") + outage
		need, have := int64(gone.Seconds()*float64(master.Rate)), master.Config.Number("repl-backlog-size")
		if need <= have {
			continue
		}
		l.find(Warning, master.Address, fmt.Sprintf("the replication backlog holds %d s of writes; a replica that is disconnected for longer needs a full resynchronization", have/max(master.Rate, 1)),
			l.growBacklog(g, 2*need),
			quote(master.Address, "INFO replication", fmt.Sprintf("master_repl_offset grows by %d per second", master.Rate)), quote(master.Address, "CONFIG GET repl-backlog-size", fmt.Sprint(have)))
	}
}

// growBacklog sets the backlog on every instance, since each can become the master. The
// backlog counts toward maxmemory, so a large one could evict keys or block writes.
func (l *look) growBacklog(g group, size int64) (fix script) {
	fits := true
	for _, i := range g.instances {
		if i.Config == nil || i.Config.Number("repl-backlog-size") >= size {
			continue
		}
		fix = steps(fix, l.configSet(i, "repl-backlog-size", fmt.Sprint(size)))
		limit := cmp.Or(i.Info.Number("maxmemory"), i.Info.Number("total_system_memory"))
		fits = fits && (limit == 0 || size <= (limit-i.Info.Number("used_memory"))/4)
	}
	if !fits {
		return steps(note("this needs more than a quarter of the free memory; add memory or raise maxmemory first:"), fix.disabled())
	}
	return fix
}

// stopsAllReads is an instance that shows that, with this parallel-syncs, no replica serves reads after a failover; or nil.
func (g *group) stopsAllReads(syncs int) *Instance {
	if syncs < 2 || syncs < len(g.newest().Replicas)-1 { // one of them is promoted, the rest follow it
		return nil
	}
	for _, i := range g.instances {
		if i.Config["replica-serve-stale-data"] == "no" {
			return i
		}
	}
	return nil
}

func (l *look) fullParallel() {
	for _, g := range l.groups {
		if len(g.views) == 0 || g.newest().Fields.Number("parallel-syncs") < 2 {
			continue
		}
		v := g.newest()
		l.configured(g) // notes those whose setting is unknown
		if i := g.stopsAllReads(int(v.Fields.Number("parallel-syncs"))); i != nil {
			l.find(Warning, g.name, "after a failover all replicas resynchronize concurrently, and none serves reads until it finishes", l.sentinelSetAll(g, "parallel-syncs", l.recommended(g, "parallel-syncs")),
				quote(v.at.Address, "SENTINEL MASTER "+g.name, "parallel-syncs "+v.Fields["parallel-syncs"]), quote(i.Address, "CONFIG GET replica-serve-stale-data", "no"))
		}
	}
}
