package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/wire/syntax"
	"gosentinel/quorum"
)

// goneAfter is how long a Sentinel must be unresponsive to count as removed rather than restarting.
const goneAfter = 10 * time.Minute

// forgetQuiet is how long a Sentinel must have been unresponsive before SENTINEL FORGET accepts it.
const forgetQuiet = 30 * time.Second

// stale reports whether a peer's entry belongs to no running Sentinel. It still counts toward the
// majority.
func stale(peer Fields) bool {
	return peer["port"] == "0" || peer.Down() && peer.Millis("last-hello-message") > goneAfter
}

// known is how many Sentinels a view counts, and how many of them are there.
func (v view) known() (all, live int) {
	all = len(v.Sentinels) + 1
	live = all
	for _, p := range v.Sentinels {
		if stale(p) {
			live--
		}
	}
	return all, live
}

// absent is how many Sentinels a view lacks that the same Sentinel knows at another shard of the cluster:
// all watch all of it, and meet at the master of each shard.
//
// Rule: CL-4, CL-8.
func (l *look) absent(v view) int {
	cluster := l.clusterOf(v.Name)
	if cluster == "" {
		return 0
	}
	return l.mostPeers[clusterView{v.at, cluster}] - len(v.Sentinels)
}

func (l *look) quorumNow() {
	for _, g := range l.groups {
		var evidence, missing []string
		for _, v := range g.views {
			all, live := v.known()
			if v.QuorumOK || v.Fields.Number("quorum") > int64(all) || live < quorum.Majority(all) {
				continue // well, or quorum-setting and stale-sentinels say why
			}
			evidence = append(evidence, quote(v.at.Address, "SENTINEL CKQUORUM "+g.name, v.Quorum))
			for _, p := range v.Sentinels {
				if p.Down() && !slices.Contains(missing, p.Address()) {
					missing = append(missing, p.Address())
				}
			}
		}
		if evidence == nil {
			continue
		}
		fix := "start more Sentinels, or lower the quorum"
		if missing != nil {
			fix = "start the " + plural.Form(len(missing), "Sentinel", "Sentinels") + " at " + list(missing) + ", or fix the network; a Sentinel must reply to PING within down-after-milliseconds"
		}
		l.find(Error, g.name, fmt.Sprintf("%d of %s cannot reach enough peers to authorize a failover", len(evidence), plural.Count(len(g.views), "Sentinel")), note(fix), evidence...)
	}
}

func (l *look) sentinelUnreachable() {
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		host, _ := split(s.Address)
		if l.isStale(s.Address) || len(l.lockedOut(s)) > 0 || l.leadsHome(host) || l.tlsBlocked(s.Address) != nil {
			continue // another check has the cause
		}
		if s.Refusal == "" {
			l.reportPartitioned(s)
			continue
		}
		fix := "check that the Sentinel is running, that " + s.Address + " is its correct address (`sentinel announce-ip`), and that no firewall blocks it"
		if s.Code != "" {
			fix = "supply its credentials with --user, and --askpass or REDISCLI_AUTH"
		}
		if s.Mismatch != "" {
			fix = "run doctor with the --tls, --cacert, --cert and --key options that this Sentinel's announced port needs"
		}
		l.find(Error, s.Address, "cannot query this Sentinel, which its peers list: "+s.Refusal, note(fix), quote(s.Address, "INFO", s.Refusal))
	}
}

// isStale tells whether all who know the Sentinel at an address take it for gone.
func (l *look) isStale(address string) bool {
	known := false
	for _, g := range l.groups {
		for _, v := range g.views {
			for _, p := range v.Sentinels {
				if p.Address() == address {
					known = true
					if !stale(p) {
						return false
					}
				}
			}
		}
	}
	return known
}

func (l *look) fewSentinels() {
	for _, g := range l.groups {
		if len(g.views) == 0 {
			continue
		}
		v := g.widest()
		if l.skipUndiscovered(g, v) {
			continue
		}
		if _, live := v.known(); live < 3 && l.absent(v) == 0 {
			line := "sentinel monitor " + syntax.RedisWord(g.name)
			if of := l.target(g.name); of != g.name {
				line = "#gosentinel cluster " + syntax.RedisWord(of)
			}
			l.find(Warning, g.name, "this master is monitored by only "+plural.Count(live, "Sentinel")+"; losing one stops automatic failover",
				note("run three Sentinels on separate hosts; add one with `"+line+" "+syntax.RedisWord(v.Fields["ip"])+" "+v.Fields["port"]+" 2` and the same credentials, and it discovers its peers automatically"),
				quote(v.at.Address, "SENTINEL MASTER "+g.name, "num-other-sentinels "+v.Fields["num-other-sentinels"]))
		}
	}
}

func (l *look) evenSentinels() {
	for _, g := range l.groups {
		if len(g.views) == 0 {
			continue
		}
		v := g.widest()
		if _, live := v.known(); live >= 4 && live%2 == 0 {
			l.find(Info, g.name, fmt.Sprintf("%d Sentinels tolerate no more failures than %d", live, live-1), note("add or remove one Sentinel"),
				quote(v.at.Address, "SENTINEL MASTER "+g.name, "num-other-sentinels "+v.Fields["num-other-sentinels"]))
		}
	}
}

func (l *look) quorumSetting() {
	for _, g := range l.groups {
		for _, v := range g.views {
			if l.skipUndiscovered(g, v) {
				continue
			}
			all, _ := v.known()
			want := int(v.Fields.Number("quorum"))
			severity, sentence := Warning, ""
			switch {
			case l.absent(v) > 0:
				continue // unmet-sentinels says it
			case want > all:
				severity, sentence = Error, fmt.Sprintf("quorum is %d with only %s, so automatic failover is impossible", want, plural.Count(all, "Sentinel"))
			case want == 1 && all >= 3:
				sentence = "quorum is 1, so a single Sentinel can declare the master down and start a failover"
			case want == all && all >= 3:
				sentence = fmt.Sprintf("quorum is %d, the total number of Sentinels; losing one stops automatic failover", want)
			default:
				continue
			}
			if n := len(l.findings); n > 0 && l.findings[n-1].Subject == g.name && l.findings[n-1].Sentence == sentence {
				last := &l.findings[n-1]
				last.Evidence = append(last.Evidence, quote(v.at.Address, "SENTINEL MASTER "+g.name, "quorum "+v.Fields["quorum"]))
				continue
			}
			l.find(severity, g.name, sentence, l.setQuorum(g, v),
				quote(v.at.Address, "SENTINEL MASTER "+g.name, "quorum "+v.Fields["quorum"]))
		}
	}
}

// setQuorum fixes the quorum that v has.
func (l *look) setQuorum(g group, v view) script {
	want := l.recommended(g, "quorum")
	fix := l.sentinelSetAll(g, "quorum", want)
	switch {
	case v.Fields["quorum"] == want:
		return note(v.at.Address + " has not discovered all its peers; check that it can publish and subscribe on the master")
	case want == "1": // a partitioned Sentinel looks like a lone one, and could then fail over alone
		return steps(note("start the other Sentinels. Only if this one is meant to run alone:"), fix.disabled())
	}
	return fix
}

func (l *look) unmetSentinels() {
	for _, g := range l.groups {
		for _, v := range g.views {
			if l.absent(v) == 0 {
				continue
			}
			all, _ := v.known()
			at := v.Fields.Address()
			l.find(Error, g.name+" at "+v.at.Address, fmt.Sprintf("this Sentinel knows only %d of the cluster's %d Sentinels for this shard; they discover each other through hello messages on %s", all, all+l.absent(v), at),
				steps(note("give that node the same user, password and ACL as the other nodes of "+l.target(v.Name)+", so that Sentinels can authenticate and publish. To test it:"),
					command(cmp.Or(l.Program, "gosentinel"), "doctor", "--config", "FILE", "--check", "sentinel-auth,sentinel-acl").disabled()),
				quote(v.at.Address, "SENTINEL MASTER "+g.name, "num-other-sentinels "+v.Fields["num-other-sentinels"]))
		}
	}
}

// announced is the host by which others know a Sentinel, which may not be the one by which we
// have reached it.
func (l *look) announced(s *Sentinel) string {
	if ip, ok := l.peers[s.RunID]; ok {
		return ip
	}
	host, _ := split(s.Address)
	return host
}

func (l *look) oneHost() {
	for _, g := range l.groups {
		if len(g.views) == 0 {
			continue
		}
		v := g.widest()
		all, _ := v.known()
		if all < 3 {
			continue // few-sentinels says it
		}
		hosts := []string{l.host(l.announced(v.at))}
		for _, p := range v.Sentinels {
			if !stale(p) {
				hosts = append(hosts, l.host(p["ip"]))
			}
		}
		slices.Sort(hosts)
		for i := 0; i < len(hosts); {
			host, k := hosts[i], i
			for i < len(hosts) && hosts[i] == host {
				i++
			}
			if i-k < 2 || all-(i-k) >= quorum.Majority(all) {
				continue
			}
			with := ""
			if l.host(g.newest().Fields["ip"]) == host {
				with = ", which also runs the master"
			}
			l.find(Error, g.name, fmt.Sprintf("%d of %d Sentinels are on host %s%s; losing that host stops automatic failover", i-k, all, host, with),
				note("move a Sentinel to another host: stop it, then start it there with the same configuration file and state file"), quote(v.at.Address, "SENTINEL SENTINELS "+g.name, "ip "+host+", "+fmt.Sprint(i-k)+" times"))
		}
	}
}

func (l *look) disagreeMaster() {
	for _, g := range l.groups {
		if len(g.views) < 2 {
			continue
		}
		newest := g.newest()
		var behind, evidence []string
		var outdated *Sentinel
		for _, v := range g.views {
			same := l.same(v.Fields.Address(), newest.Fields.Address()) && v.Fields["config-epoch"] == newest.Fields["config-epoch"]
			if !same {
				behind, outdated = append(behind, v.at.Address), v.at
			}
			if !same || v == newest {
				evidence = append(evidence, quote(v.at.Address, "SENTINEL MASTER "+g.name, v.Fields.Address()+", config-epoch "+v.Fields["config-epoch"]))
			}
		}
		if behind == nil {
			continue
		}
		again := steps(l.onSentinel(outdated, "REMOVE", l.target(g.name)), l.monitor(outdated, g, newest))
		l.find(Error, g.name, "Sentinels disagree on the master or its config epoch: the newest configuration has "+newest.Fields.Address()+", and "+list(behind)+plural.Form(len(behind), " is", " are")+" out of date",
			steps(note("Sentinels exchange configurations through the Redis instances. Check that each outdated Sentinel can reach "+newest.Fields.Address()+" and subscribe to __sentinel__:hello. If it does not catch up:"),
				again.disabled(), note("REMOVE discards that Sentinel's settings for this master")), evidence...)
	}
}

// calledOtherwise finds Sentinels whose name for a Redis Cluster shard differs from the majority's. An
// operator's label takes precedence over a slot number.
func (l *look) calledOtherwise(g group) {
	if !slices.ContainsFunc(g.views, func(v view) bool { return v.Called != "" }) {
		return
	}
	name := func(v view) string { return cmp.Or(v.Called, g.name) }
	of := l.target(g.name)
	uses := map[string]int{}
	var model view
	most, weight := "", 0
	for _, v := range g.views {
		label := strings.TrimPrefix(name(v), of+"/")
		uses[label]++
		if strings.Trim(label, "0123456789") != "" {
			uses[label] += len(g.views)
		}
		if uses[label] > weight {
			model, most, weight = v, label, uses[label]
		}
	}
	var evidence []string
	fix := note("set the same name on every Sentinel; it takes effect within a minute")
	for _, v := range g.views {
		evidence = append(evidence, quote(v.at.Address, "SENTINEL MASTERS", name(v)+" is "+v.Fields.Address()))
		if label := strings.TrimPrefix(name(v), of+"/"); label != most {
			fix = steps(fix, l.change(v.at, of, shardOption, v.labelled(of, label), model.labelled(of, most)))
		}
	}
	if len(fix) == 1 {
		fix = note("unlabelled shards are named after their lowest slot; the names agree a minute after slots have stopped moving")
	}
	l.find(Warning, g.name, "Sentinels report different names for this shard to their clients, because their cluster-shard settings differ",
		fix, evidence...)
}

const shardOption = "gosentinel-cluster-shard"

// labelled returns the cluster-shard entries that give the shard a label, in the form of SENTINEL SETTINGS.
// Any node of the shard can carry the label, and the first one is its preferred master.
func (v view) labelled(cluster, label string) string {
	if strings.Trim(label, "0123456789") == "" {
		return ""
	}
	entries := slices.DeleteFunc(strings.Split(v.at.setting(cluster, shardOption)["value"], ", "), func(entry string) bool {
		return !strings.HasSuffix(entry, " "+label)
	})
	return cmp.Or(strings.Join(entries, ", "), v.Fields.Address()+" "+label)
}

// unwatched finds Sentinels that watch most of what the others do, and not this master.
func (l *look) unwatched(g group) {
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		if s.Refusal != "" || len(g.views) == 0 || slices.ContainsFunc(g.views, func(v view) bool { return v.at == s }) {
			continue
		}
		if of := l.clusterOf(g.name); slices.ContainsFunc(s.Clusters, func(c Cluster) bool { return c.Name == of }) {
			continue // it watches the cluster, and is about to find its shards, or cluster-unknown says why not
		}
		with := g.widest()
		shared := 0
		for _, m := range with.at.Masters {
			if slices.ContainsFunc(s.Masters, func(o Master) bool { return o.Name == m.Name }) {
				shared++
			}
		}
		if 2*shared <= len(with.at.Masters)-1 {
			continue
		}
		l.find(Warning, g.name, s.Address+" does not monitor this master, although it monitors most of the others",
			l.monitor(s, g, with),
			quote(s.Address, "SENTINEL MASTERS", g.name+" is not listed"), quote(with.at.Address, "SENTINEL MASTERS", g.name))
	}
}

func (l *look) staleSentinels() {
	for _, g := range l.groups {
		for _, v := range g.views {
			all, live := v.known()
			if all == live {
				continue
			}
			severity := Warning
			if quorum.Majority(all) > quorum.Majority(live) {
				severity = Error
			}
			var ids, evidence []string
			var wait, fix script
			var force []string // a minority refuses FORGET without it
			if live < quorum.Majority(all) {
				force = []string{"FORCE"}
			}
			silent := 0 // the others were replaced by another process at their address
			for _, p := range v.Sentinels {
				if !stale(p) {
					continue
				}
				if p["port"] != "0" {
					silent++
				}
				ids = append(ids, short(p["runid"])+" at "+p.Address())
				evidence = append(evidence, quote(v.at.Address, "SENTINEL SENTINELS "+g.name,
					fmt.Sprintf("%s, flags %s, last-hello-message %s", p.Address(), p["flags"], p["last-hello-message"])))
				// A replaced entry is stale immediately, also just after a restart.
				if quiet, known := p.Int("last-hello-message"); known && quiet < forgetQuiet.Milliseconds() && wait == nil {
					wait = steps(note("FORGET is refused until the entry has been unresponsive for 30 s"), command("sleep", "30"))
				}
				if v.at.Ours {
					fix = steps(fix, l.forget(g, v, append([]string{"SENTINEL", p["runid"]}, force...)...))
				}
			}
			if fix = steps(wait, fix); !v.at.Ours {
				fix = l.reset(v)
			}
			// A minority that forgets the rest could fail over on its side of a network partition.
			if silent >= live {
				fix = steps(note("first make sure that they are permanently stopped and not just unreachable, or two groups could each elect a master:"), fix.disabled())
			}
			l.find(severity, g.name+" at "+v.at.Address, fmt.Sprintf("stale %s %s still %s toward the majority: failover needs %s, or %d after removal",
				plural.Form(len(ids), "Sentinel", "Sentinels"), list(ids), plural.Form(len(ids), "counts", "count"), plural.Count(quorum.Majority(all), "vote"), quorum.Majority(live)), fix, evidence...)
		}
	}
}
