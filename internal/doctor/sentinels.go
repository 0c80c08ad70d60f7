package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/plural"
	"gosentinel/quorum"
)

// goneAfter is how long a Sentinel says nothing that is gone for good rather than
// restarted.
const goneAfter = 10 * time.Minute

// stale tells whether an entry of another Sentinel leads to nobody: it counts all the same.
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

// ofCluster is the name of the Redis Cluster that the master of a view is a shard of, "" if it is none.
func (v view) ofCluster() string {
	of, _, _ := strings.Cut(v.Name, "/")
	if !slices.ContainsFunc(v.at.Clusters, func(c Cluster) bool { return c.Name == of }) {
		return ""
	}
	return of
}

// absent is how many Sentinels a view lacks that the same Sentinel knows at another shard of the cluster:
// all watch all of it, and meet at the master of each shard.
//
// Rule: CL-4, CL-8.
func (v view) absent() (n int) {
	if of := v.ofCluster(); of != "" {
		for i := range v.at.Masters {
			if m := &v.at.Masters[i]; strings.HasPrefix(m.Name, of+"/") {
				n = max(n, len(m.Sentinels)-len(v.Sentinels))
			}
		}
	}
	return n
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
		l.find(Error, g.name, fmt.Sprintf("%d of %s cannot reach enough peers to authorize a failover", len(evidence), plural.Count(len(g.views), "Sentinel")), fix, evidence...)
	}
}

func (l *look) sentinelUnreachable() {
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		host, _ := split(s.Address)
		if s.Refusal == "" || l.isStale(s.Address) || len(l.lockedOut(s)) > 0 || l.leadsHome(host) {
			continue // another check has the cause
		}
		fix := "check that the Sentinel is running, that " + s.Address + " is its correct address (`sentinel announce-ip`), and that no firewall blocks it"
		if s.Code != "" {
			fix = "supply its credentials with --user, and --askpass or REDISCLI_AUTH"
		}
		l.find(Error, s.Address, "cannot query this Sentinel, which its peers list: "+s.Refusal, fix, quote(s.Address, "INFO", s.Refusal))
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
		if _, live := v.known(); live < 3 && v.absent() == 0 {
			l.find(Warning, g.name, "this master is monitored by only "+plural.Count(live, "Sentinel")+"; losing one stops automatic failover",
				"run three Sentinels on separate hosts; add one with `sentinel monitor "+g.name+" "+v.Fields["ip"]+" "+v.Fields["port"]+" 2`, and it discovers its peers automatically",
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
			l.find(Info, g.name, fmt.Sprintf("%d Sentinels tolerate no more failures than %d", live, live-1), "add or remove one Sentinel",
				quote(v.at.Address, "SENTINEL MASTER "+g.name, "num-other-sentinels "+v.Fields["num-other-sentinels"]))
		}
	}
}

func (l *look) quorumSetting() {
	for _, g := range l.groups {
		for _, v := range g.views {
			all, _ := v.known()
			want := int(v.Fields.Number("quorum"))
			severity, sentence := Warning, ""
			switch {
			case v.absent() > 0:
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
				last.Fix += "\n" + enter(v.at.Address, fmt.Sprintf("SENTINEL SET %s quorum %d", g.name, quorum.Majority(all)))
				continue
			}
			l.find(severity, g.name, sentence, enter(v.at.Address, fmt.Sprintf("SENTINEL SET %s quorum %d", g.name, quorum.Majority(all))),
				quote(v.at.Address, "SENTINEL MASTER "+g.name, "quorum "+v.Fields["quorum"]))
		}
	}
}

func (l *look) unmetSentinels() {
	for _, g := range l.groups {
		for _, v := range g.views {
			if v.absent() == 0 {
				continue
			}
			all, _ := v.known()
			at := v.Fields.Address()
			l.find(Error, g.name+" at "+v.at.Address, fmt.Sprintf("this Sentinel knows only %d of the cluster's %d Sentinels for this shard; they discover each other through hello messages on %s", all, all+v.absent(), at),
				"give that node the same user, password and ACL as the other nodes of "+v.ofCluster()+", so that Sentinels can authenticate and publish. To test it:\n"+
					cmp.Or(l.Program, "gosentinel")+" doctor --config <sentinel.conf> --check sentinel-auth,sentinel-acl",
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
				"move a Sentinel to another host: stop it, then start it there with the same configuration file", quote(v.at.Address, "SENTINEL SENTINELS "+g.name, "ip "+host+", "+fmt.Sprint(i-k)+" times"))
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
		for _, v := range g.views {
			same := l.same(v.Fields.Address(), newest.Fields.Address()) && v.Fields["config-epoch"] == newest.Fields["config-epoch"]
			if !same {
				behind = append(behind, v.at.Address)
			}
			if !same || v == newest {
				evidence = append(evidence, quote(v.at.Address, "SENTINEL MASTER "+g.name, v.Fields.Address()+", config-epoch "+v.Fields["config-epoch"]))
			}
		}
		if behind == nil {
			continue
		}
		host, port := newest.Fields["ip"], newest.Fields["port"]
		l.find(Error, g.name, "Sentinels disagree on the master or its config epoch: the newest configuration has "+newest.Fields.Address()+", and "+list(behind)+plural.Form(len(behind), " is", " are")+" out of date",
			"Sentinels exchange configurations through the Redis instances. Check that each outdated Sentinel can reach "+newest.Fields.Address()+" and subscribe to __sentinel__:hello. If it does not catch up:\n"+
				enter(behind[0], "SENTINEL REMOVE "+g.name)+"\n"+enter(behind[0], "SENTINEL MONITOR "+g.name+" "+host+" "+port+" "+newest.Fields["quorum"])+
				"\nREMOVE discards that Sentinel's other settings for this master; set them again", evidence...)
	}
}

func (l *look) disagreeSettings() {
	for _, g := range l.groups {
		for _, name := range []string{"quorum", "down-after-milliseconds", "failover-timeout", "parallel-syncs"} {
			l.disagree(g, name)
		}
		l.calledOtherwise(g)
		l.unwatched(g)
	}
}

// disagree finds a setting that some Sentinels have otherwise than most.
func (l *look) disagree(g group, name string) {
	said := map[string]int{}
	most := ""
	for _, v := range g.views {
		value := v.Fields[name]
		said[value]++
		if said[value] > said[most] {
			most = value
		}
	}
	if len(said) < 2 {
		return
	}
	var fixes, evidence []string
	for _, v := range g.views {
		evidence = append(evidence, quote(v.at.Address, "SENTINEL MASTER "+g.name, name+" "+v.Fields[name]))
		if v.Fields[name] != most {
			fixes = append(fixes, enter(v.at.Address, "SENTINEL SET "+g.name+" "+name+" "+most))
		}
	}
	l.find(Warning, g.name, "Sentinels have different values for "+name+", so behavior depends on which one leads the failover", strings.Join(fixes, "\n"), evidence...)
}

// calledOtherwise finds Sentinels that have another name for a shard of a Redis Cluster than most. A label
// that somebody has given goes before a slot.
func (l *look) calledOtherwise(g group) {
	if !slices.ContainsFunc(g.views, func(v view) bool { return v.Called != "" }) {
		return
	}
	name := func(v view) string { return cmp.Or(v.Called, g.name) }
	uses := map[string]int{}
	most, weight := "", 0
	for _, v := range g.views {
		_, label, _ := strings.Cut(name(v), "/")
		uses[label]++
		if strings.Trim(label, "0123456789") != "" {
			uses[label] += len(g.views)
		}
		if uses[label] > weight {
			most, weight = label, uses[label]
		}
	}
	var fixes, evidence []string
	for _, v := range g.views {
		evidence = append(evidence, quote(v.at.Address, "SENTINEL MASTERS", name(v)+" is "+v.Fields.Address()))
		if of, label, _ := strings.Cut(name(v), "/"); label != most {
			fixes = append(fixes, enter(v.at.Address, "SENTINEL SET "+of+" gosentinel-cluster-shard "+v.Fields.Address()+" "+most))
		}
	}
	l.find(Warning, g.name, "Sentinels report different names for this shard to their clients, because their cluster-shard settings differ",
		"set the same name on every Sentinel; it takes effect within a minute:\n"+strings.Join(fixes, "\n"), evidence...)
}

// unwatched finds Sentinels that watch most of what the others do, and not this master.
func (l *look) unwatched(g group) {
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		if s.Refusal != "" || len(g.views) == 0 || slices.ContainsFunc(g.views, func(v view) bool { return v.at == s }) {
			continue
		}
		if of, _, _ := strings.Cut(g.name, "/"); slices.ContainsFunc(s.Clusters, func(c Cluster) bool { return c.Name == of }) {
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
			enter(s.Address, "SENTINEL MONITOR "+g.name+" "+with.Fields["ip"]+" "+with.Fields["port"]+" "+with.Fields["quorum"]),
			quote(s.Address, "SENTINEL MASTERS", g.name+" is not listed"), quote(with.at.Address, "SENTINEL MASTERS", g.name))
	}
}

// resetAdvice follows SENTINEL RESET, which is Redis Sentinel's only way to drop a stale entry.
const resetAdvice = "run this on one Sentinel at a time, 30 s apart: RESET drops all replicas and peers of this master, and the Sentinel cannot fail it over until it rediscovers them"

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
			var ids, evidence, fixes []string
			for _, p := range v.Sentinels {
				if !stale(p) {
					continue
				}
				ids = append(ids, short(p["runid"])+" at "+p.Address())
				evidence = append(evidence, quote(v.at.Address, "SENTINEL SENTINELS "+g.name,
					fmt.Sprintf("%s, flags %s, last-hello-message %s", p.Address(), p["flags"], p["last-hello-message"])))
				fixes = append(fixes, enter(v.at.Address, "SENTINEL FORGET "+g.name+" SENTINEL "+p["runid"]))
			}
			if !v.at.Ours {
				fixes = []string{enter(v.at.Address, "SENTINEL RESET "+g.name),
					resetAdvice}
			}
			l.find(severity, g.name+" at "+v.at.Address, fmt.Sprintf("stale %s %s still %s toward the majority: failover needs %s, or %d after removal",
				plural.Form(len(ids), "Sentinel", "Sentinels"), list(ids), plural.Form(len(ids), "counts", "count"), plural.Count(quorum.Majority(all), "vote"), quorum.Majority(live)), strings.Join(fixes, "\n"), evidence...)
		}
	}
}

// lockedOut are the Sentinels that have one as down that refuses whoever has no password.
func (l *look) lockedOut(s *Sentinel) (peers []*Sentinel) {
	if s.Open || s.Refusal != "" && s.Code == "" {
		return nil
	}
	for i := range l.Sentinels {
		p := &l.Sentinels[i]
		if slices.ContainsFunc(p.Masters, func(m Master) bool {
			return slices.ContainsFunc(m.Sentinels, func(f Fields) bool {
				return (f.Address() == s.Address || s.RunID != "" && f["runid"] == s.RunID) && f.Down()
			})
		}) {
			peers = append(peers, p)
		}
	}
	return peers
}

func (l *look) peerAuth() {
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		peers := l.lockedOut(s)
		if len(peers) == 0 {
			continue
		}
		var fixes, names, evidence []string
		for _, p := range peers {
			names = append(names, p.Address)
			evidence = append(evidence, quote(p.Address, "SENTINEL SENTINELS", s.Address+" is down"))
			fixes = append(fixes, enter(p.Address, "SENTINEL CONFIG SET sentinel-pass <password of "+s.Address+">"))
		}
		answer := "replies only after AUTH"
		if s.Refusal != "" {
			answer = s.Refusal
		}
		l.find(Error, s.Address, "this Sentinel requires a password, and "+list(names)+" cannot authenticate to it", strings.Join(fixes, "\n")+
			"\nalso set `sentinel-user <name>` unless the user is `default`", append(evidence, quote(s.Address, "PING", answer))...)
	}
}

func (l *look) openSentinel() {
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		if !s.Open || s.Local {
			continue
		}
		severity, worse := Warning, ""
		if l.File != nil && !l.File.DenyScripts {
			severity, worse = Error, ", and can make it run programs because deny-scripts-reconfig is no"
		}
		l.find(severity, s.Address, "this Sentinel requires no password: any client that reaches it can trigger failovers and change its configuration"+worse,
			"set the same `requirepass` on every Sentinel (peers also use it to authenticate) and remove any `user default ... nopass` line; or restrict access with `bind` and `protected-mode yes`",
			quote(s.Address, "PING", "PONG, without AUTH"))
	}
}
