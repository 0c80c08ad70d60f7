package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/plural"
)

// answering are the instances of a group that told their INFO; the others are noted.
func (l *look) answering(g group) (all []*Instance) {
	for _, i := range g.instances {
		if len(i.Info) == 0 {
			l.skip(i.Address, i.Refusal)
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

// set are the lines that change a setting of an instance for good.
func set(i *Instance, name, value string) string {
	return enter(i.Address, "CONFIG SET "+name+" "+value) + "\n" + enter(i.Address, "CONFIG REWRITE")
}

func (l *look) otherDataSet() {
	for _, g := range l.groups {
		master := g.master(l)
		for _, i := range l.answering(g) {
			if master == nil || i == master || i.Info["role"] != "slave" || len(master.Info) == 0 || i.Info["master_sync_in_progress"] == "1" {
				continue
			}
			id := i.Info["master_replid"]
			if id == "" || id == master.Info["master_replid"] || id == master.Info["master_replid2"] {
				continue
			}
			l.find(Error, i.Address, "this replica holds a different data set than the master of "+g.name+"; promoting it would replace the master's data",
				"find out why it does not synchronize (its log, masterauth, master_link_status "+i.Info["master_link_status"]+"); the next full resynchronization replaces its data",
				quote(i.Address, "INFO replication", "master_replid "+short(id)), quote(master.Address, "INFO replication", "master_replid "+short(master.Info["master_replid"])))
		}
	}
}

func (l *look) writableReplica() {
	for _, g := range l.groups {
		for _, i := range l.configured(g) {
			if i.Config["replica-read-only"] == "no" {
				l.find(Warning, i.Address, "this instance accepts writes as a replica; they are not replicated, and the next full resynchronization deletes them", set(i, "replica-read-only", "yes"),
					quote(i.Address, "CONFIG GET replica-read-only", "no"))
			}
		}
	}
}

// rejoinAuth looks at each pair: whoever is master may have the other as a replica.
func (l *look) rejoinAuth() {
	for _, g := range l.groups {
		all := l.configured(g)
		for _, i := range all {
			var masters []string
			for _, m := range all {
				wanted, given := m.Config["requirepass"], i.Config["masterauth"]
				unknown := wanted == HiddenPassword || i.Config["masteruser"] != "" // whether it fits
				if m == i || wanted == "" || wanted == given || given != "" && unknown {
					continue
				}
				masters = append(masters, m.Address)
			}
			if masters == nil {
				continue
			}
			has := "a different password"
			if i.Config["masterauth"] == "" {
				has = "not set"
			}
			l.find(Error, i.Address, "masterauth does not match the password of "+list(masters)+"; this instance cannot replicate from "+plural.Form(len(masters), "it", "them")+" after a failover",
				set(i, "masterauth", "<password of "+masters[0]+">"), quote(i.Address, "CONFIG GET masterauth", has), quote(masters[0], "CONFIG GET requirepass", "***"))
		}
	}
}

// sees tells which Sentinels have an instance as down.
func (g *group) sees(l *look, i *Instance) (down []view) {
	for _, v := range g.views {
		for _, f := range append([]Fields{v.Fields}, v.Replicas...) {
			if l.same(f.Address(), i.Address) && f.Down() {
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
		return l.same(i.Address, address) && (i.Refusal == "" || i.Code != "") && i.Info["loading"] != "1" && g.sees(l, i) != nil
	})
}

func (l *look) sentinelAuth() {
	for _, g := range l.groups {
		for _, i := range g.instances {
			down := g.sees(l, i)
			if i.Refusal != "" && i.Code != "" && i.User == "" && len(down) == 0 {
				l.skip(i.Address, i.Refusal)
			}
			if i.Barred == "" && !l.shut(g, i.Address) {
				continue
			}
			var fixes, evidence []string
			for _, v := range down {
				evidence = append(evidence, quote(v.at.Address, "SENTINEL MASTER, REPLICAS "+g.name, i.Address+" is down"))
				fixes = append(fixes, enter(v.at.Address, "SENTINEL SET "+g.name+" auth-pass <password>"))
			}
			answer := "PONG"
			if i.Barred != "" {
				answer = i.Barred
			} else if i.Refusal != "" {
				answer = i.Refusal
			}
			if fixes == nil {
				fixes = []string{"set `sentinel auth-pass " + g.name + " <password>` on every Sentinel"}
			}
			l.find(Error, i.Address, "this instance responds, but Sentinels cannot use it: their password for "+g.name+" is wrong, or the network blocks them",
				strings.Join(fixes, "\n")+"\nalso set auth-user unless the user is `default`", append(evidence, quote(i.Address, "PING", answer))...)
		}
	}
}

// rights are the answers of one kind to what Sentinel sends to an instance.
func (l *look) rights(found func(i *Instance, refused []Right), is func(answer string) bool) {
	for _, g := range l.groups {
		for _, i := range g.instances {
			if i.Rights == nil {
				if i.Barred == "" {
					l.skip(i.Address, "Sentinel's credentials are unknown; pass its configuration file with --config")
				}
				continue
			}
			if r := i.Rights[0]; i.IsNode() && r.Known == "MULTI" && r.Answer != "QUEUED" {
				l.skip(i.Address, "testing ACL permissions requires MULTI, although Sentinel does not use it on cluster nodes: ACL SETUSER "+i.User+" +multi")
				continue
			}
			var refused []Right
			for _, r := range i.Rights {
				if is(r.Answer) {
					refused = append(refused, r)
				}
			}
			if refused != nil {
				found(i, refused)
			}
		}
	}
}

func (l *look) sentinelACL() {
	l.rights(func(i *Instance, refused []Right) {
		var rules, names, evidence []string
		for _, r := range refused {
			if !slices.Contains(rules, r.Rule) {
				rules = append(rules, r.Rule)
			}
			names = append(names, r.Command)
			evidence = append(evidence, quote(i.Address, "MULTI, "+r.Command, r.Answer))
		}
		l.find(Error, i.Address, "Sentinel's user "+i.User+" lacks the ACL permission for "+list(names)+", which a failover needs",
			enter(i.Address, "ACL SETUSER "+i.User+" "+strings.Join(rules, " "))+"\n"+enter(i.Address, "ACL SAVE")+" (with an aclfile), or CONFIG REWRITE", evidence...)
	}, func(answer string) bool { return strings.HasPrefix(answer, "NOPERM") })
}

func (l *look) renamedCommands() {
	l.rights(func(i *Instance, refused []Right) {
		var names, fixes, evidence []string
		for _, r := range refused {
			if slices.Contains(names, r.Known) {
				continue
			}
			names = append(names, r.Known)
			fixes = append(fixes, "SENTINEL SET "+i.Master+" rename-command "+r.Known+" <new name>")
			evidence = append(evidence, quote(i.Address, "MULTI, "+r.Command, r.Answer))
		}
		l.find(Error, i.Address, "Sentinel sends "+list(names)+", which "+plural.Form(len(names), "is", "are")+" renamed or disabled on this instance", "on every Sentinel: "+strings.Join(fixes, "\n"), evidence...)
	}, func(answer string) bool { return strings.Contains(answer, "unknown command") })
}

func (l *look) unfenced() {
	for _, g := range l.groups {
		var open, fixes, evidence []string
		all := l.configured(g)
		for _, i := range all {
			// A node that was just promoted has no replica, and would refuse writes (cluster.md, 3.4).
			if i.Config["min-replicas-to-write"] == "0" && !i.IsNode() {
				open = append(open, i.Address)
				fixes = append(fixes, enter(i.Address, "CONFIG SET min-replicas-to-write 1"), set(i, "min-replicas-max-lag", "10"))
				evidence = append(evidence, quote(i.Address, "CONFIG GET min-replicas-to-write", "0"))
			}
		}
		if open == nil || len(g.instances) < 2 {
			continue
		}
		l.find(Warning, g.name, "as master, "+list(open)+" would keep accepting writes during a network partition; those writes are lost after a failover",
			strings.Join(fixes, "\n")+"\nthis limits the loss to about 10 s of writes, but a master with no connected replica rejects writes", evidence...)
	}
}

func (l *look) emptyRestart() {
	for _, g := range l.groups {
		for _, i := range l.configured(g) {
			supervised := i.Info["process_supervised"]
			if i.Config["save"] != "" || i.Config["appendonly"] != "no" || supervised == "" || supervised == "no" {
				continue
			}
			if l.File != nil && l.File.RebootPeriod[g.name] > 0 {
				continue
			}
			l.find(Error, i.Address, "this instance has no persistence and restarts automatically: as master it can return empty before a failover starts, and its replicas then lose their data too",
				set(i, "appendonly", "yes")+"\nor set `sentinel master-reboot-down-after-period "+g.name+" <ms>` on every Sentinel to fail over a restarted master",
				quote(i.Address, "CONFIG GET save appendonly", "none, no"), quote(i.Address, "INFO server", "process_supervised "+supervised))
		}
	}
}

// minDownAfter is below what any hiccup of a host is a failover.
const minDownAfter = 500 * time.Millisecond

func (l *look) downAfter() {
	for _, g := range l.groups {
		if len(g.views) == 0 {
			continue
		}
		v := g.newest()
		if g.ofNodes() && !slices.ContainsFunc(l.clusters(), func(c Cluster) bool { return c.Failover == "fast" && slices.Contains(c.Shards, g.name) }) {
			continue // of a cluster a master is not replaced for being silent, but at that level
		}
		have := v.Fields.Millis("down-after-milliseconds")
		need, why := minDownAfter, "a brief stall of a healthy host can last longer"
		evidence := []string{quote(v.at.Address, "SENTINEL MASTER "+g.name, "down-after-milliseconds "+v.Fields["down-after-milliseconds"])}
		for _, i := range l.answering(g) {
			if fork := 2 * time.Duration(i.Info.Number("latest_fork_usec")) * time.Microsecond; fork > need {
				need, why = fork, "a fork on "+i.Address+" takes more than half of that"
				evidence = append(evidence, quote(i.Address, "INFO stats", "latest_fork_usec "+i.Info["latest_fork_usec"]))
			}
			busy := i.Config["busy-reply-threshold"]
			if busy == "" {
				busy = i.Config["lua-time-limit"]
			}
			if limit := (Fields{"": busy}).Millis(""); limit > need {
				need, why = limit, "a script can block "+i.Address+" for longer"
				evidence = append(evidence, quote(i.Address, "CONFIG GET busy-reply-threshold", busy))
			}
		}
		if have >= need {
			continue
		}
		l.find(Warning, g.name, fmt.Sprintf("the master is failed over after %s without a reply, but %s; use at least %s", have, why, need),
			fmt.Sprintf("on every Sentinel: SENTINEL SET %s down-after-milliseconds %d", g.name, need.Milliseconds()), evidence...)
	}
}

// outage is how long a replica is without its master beyond down-after: a failover and the
// restart of a host.
const outage = time.Minute

func (l *look) backlog() {
	for _, g := range l.groups {
		master := g.master(l)
		if master == nil || master.Config == nil || master.Rate < 0 {
			l.skip(g.name, "could not read the master's settings and replication offset")
			continue
		}
		gone := g.newest().Fields.Millis("down-after-milliseconds") + outage
		need, have := int64(gone.Seconds()*float64(master.Rate)), master.Config.Number("repl-backlog-size")
		if need <= have {
			continue
		}
		l.find(Warning, master.Address, fmt.Sprintf("the replication backlog holds %d s of writes; a replica that is disconnected for longer needs a full resynchronization", have/max(master.Rate, 1)),
			set(master, "repl-backlog-size", fmt.Sprint(2*need))+"\nuse the same value on the replicas",
			quote(master.Address, "INFO replication", fmt.Sprintf("master_repl_offset grows by %d per second", master.Rate)), quote(master.Address, "CONFIG GET repl-backlog-size", fmt.Sprint(have)))
	}
}

func (l *look) fullParallel() {
	for _, g := range l.groups {
		if len(g.views) == 0 {
			continue
		}
		v := g.newest()
		if syncs := v.Fields.Number("parallel-syncs"); syncs < 2 || syncs < int64(len(v.Replicas)-1) {
			continue // one of them is promoted, the rest follow it
		}
		for _, i := range l.configured(g) {
			if i.Config["replica-serve-stale-data"] != "no" {
				continue
			}
			l.find(Warning, g.name, "after a failover all replicas resynchronize concurrently, and none serves reads until it finishes", "on every Sentinel: SENTINEL SET "+g.name+" parallel-syncs 1",
				quote(v.at.Address, "SENTINEL MASTER "+g.name, "parallel-syncs "+v.Fields["parallel-syncs"]), quote(i.Address, "CONFIG GET replica-serve-stale-data", "no"))
			break
		}
	}
}
