package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/syntax"
)

// The checks of synchronous mode. They pass for a group that does not use it.
//
// Rule: O-124.

const syncOption = "gosentinel-sync-replicas"

// Sync is one Sentinel's view of a master's synchronous mode.
type Sync struct {
	State, Reason, Risk string
	Replicas            int      // the higher of the setting and the value in force
	Missing             []string // a sentence for each member that is not valid
	Loading             bool     // one of those is loading its data
	// Peer is the address of a peer that keeps the mode from working, and PeerProblem says why.
	Peer, PeerProblem string
	PeerDenied        bool // its ACL refuses SENTINEL SYNC
}

// Barrier is what an instance shows about the commands by which proxies confirm writes.
type Barrier struct {
	Rules  []string // of ACL SETUSER, that permit them; the channel is last
	User   string   // the user that was tested; "" = none could be
	Denied []string // the commands that User may not run
	// Refused are the users whose barrier the ACL LOG shows as denied in the last seconds.
	Refused []string
	// Untested says why the test did not finish, or is "".
	Untested string
}

// synchronous returns the newest view that reports the mode.
func (g *group) synchronous() (v view, ok bool) {
	for _, x := range g.views {
		if x.Sync == nil {
			continue
		}
		if !ok {
			v, ok = x, true
		}
		lead := x.Fields.Number("config-epoch") - v.Fields.Number("config-epoch")
		// A Sentinel that is partitioned from the master reports the mode as blocked, although the group serves.
		reachesMaster := lead == 0 && v.Fields.Down() && !x.Fields.Down()
		if lead > 0 || reachesMaster {
			v = x
		}
	}
	return v, ok
}

func (g *group) isSynchronous() bool {
	_, ok := g.synchronous()
	return ok
}

func (l *look) eachSynchronous(check func(g group, v view)) {
	for _, g := range l.groups {
		if v, ok := g.synchronous(); ok {
			check(g, v)
		}
	}
}

func (l *look) syncState() {
	l.eachSynchronous(func(g group, v view) {
		s, program := v.Sync, cmp.Or(l.Program, "gosentinel")
		evidence := []string{quote(v.at.Address, "SENTINEL SYNC "+g.name, "state "+s.State)}
		for _, member := range s.Missing {
			evidence = append(evidence, quote(v.at.Address, "SENTINEL SYNC "+g.name, member))
		}
		fix := note("start or reconnect the missing servers; a restarted replica rejoins automatically once it is in sync with a master")
		switch {
		case s.State == "active" && s.Missing == nil:
		case s.State == "active":
			l.find(Warning, g.name, "the synchronous group lacks "+plural.Count(len(s.Missing), "member")+": "+cmp.Or(s.Risk, "it tolerates fewer failures"),
				steps(fix, note("remove a server that is gone permanently with `"+program+" forget replica "+syntax.ShellWord(g.name)+" HOST:PORT`")), evidence...)
		default:
			if s.Missing == nil {
				fix = note("resolve the cause above; the Sentinels then resume automatically")
			}
			if v.Fields.Down() && s.Missing != nil {
				fix = note("resume or reconnect an unreachable member without restarting it; a restarted member counts only after it has rejoined under a working master")
				fix = steps(fix, note("only if their data is gone permanently, accept the loss of acknowledged writes:"), l.onSentinel(v.at, "FAILOVER", g.name, "FORCE").disabled())
			}
			if s.Loading {
				fix = note("wait until the servers have loaded their data")
			}
			l.find(Error, g.name, "proxies accept no writes, because synchronous mode is "+s.State+": "+s.Reason, fix, evidence...)
		}
	})
}

func (l *look) syncReplicas() {
	l.eachSynchronous(func(g group, v view) {
		k, n := v.Sync.Replicas, 0
		for _, r := range v.Replicas {
			if r["slave-priority"] != "0" {
				n++
			}
		}
		for _, s := range v.Standings { // SENTINEL REPLICAS omits those with replica-announced no
			if s.Fit && !slices.ContainsFunc(v.Replicas, func(r Fields) bool { return l.same(r.Address(), s.Replica) }) {
				n++
			}
		}
		if k < n {
			return
		}
		fix := note("add " + plural.Count(k+1-n, "replica") + " with a priority above 0; new replicas join automatically")
		if n > 1 {
			fix = steps(fix, note("or keep fewer copies of each write:"), l.sentinelSetAll(g, syncOption, fmt.Sprint(n-1)).disabled())
		}
		severity, effect := Warning, "writes stop while any one server is down"
		if k > n {
			severity, effect = Error, "no write can be acknowledged"
		}
		l.find(severity, g.name, fmt.Sprintf("sync-replicas is %d with %s, so %s", k, plural.Count(n, "promotable replica"), effect), fix,
			quote(v.at.Address, "SENTINEL REPLICAS "+g.name, plural.Count(n, "replica")+" with a priority above 0"))
	})
}

func (l *look) syncPeers() {
	l.eachSynchronous(func(g group, _ view) {
		var seen []string
		report := func(address, sentence string, fix script, evidence string) {
			if !slices.ContainsFunc(seen, func(a string) bool { return l.same(a, address) }) {
				seen = append(seen, address)
				l.find(Error, address, sentence+"; proxies get no write lease for "+g.name+" while it does", fix, evidence)
			}
		}
		const unsupported = "this Sentinel runs a program without synchronous mode"
		replace := note("replace it with the current gosentinel; the other Sentinels resume automatically")
		for _, v := range g.views {
			if !v.at.Ours || v.at.Settings[g.name] != nil && v.at.setting(g.name, syncOption) == nil {
				report(v.at.Address, unsupported, replace, quote(v.at.Address, "INFO server", v.at.Version))
			}
		}
		for _, v := range g.views {
			if v.Sync == nil || v.Sync.Peer == "" {
				continue
			}
			evidence := quote(v.at.Address, "SENTINEL EXPLAIN "+g.name, v.Sync.PeerProblem)
			if !v.Sync.PeerDenied {
				report(v.Sync.Peer, unsupported, replace, evidence)
				continue
			}
			user := cmp.Or(v.at.setting("", "sentinel-user")["value"], "default")
			fix := steps(
				l.client(v.Sync.Peer, l.Access.SentinelTLS, l.Access.SentinelUser, []string{"ACL", "SETUSER", user, "+sentinel|sync"}),
				note("also add +sentinel|sync to that user in its configuration or ACL file"))
			if l.isSupervised(g.name) {
				fix = note("append `+sentinel|sync` to the line `user " + user + "` in sentinel.conf")
			}
			report(v.Sync.Peer, "this Sentinel denies SENTINEL SYNC to its peers", fix, evidence)
		}
	})
}

func (i *Instance) syncsEveryWrite() bool {
	return i.Config["appendonly"] == "yes" && i.Config["appendfsync"] == "always" && i.Config["no-appendfsync-on-rewrite"] != "yes"
}

// startedAsMaster reports whether a master shows no sign of a promotion. No server reveals its
// start options, so this is the only evidence, and the opposite can never be shown.
func (i *Instance) startedAsMaster() bool {
	return i.Info["role"] == "master" && i.Info["second_repl_offset"] == "-1" && i.Commands["cmdstat_info"] != "" &&
		i.Commands["cmdstat_slaveof"] == "" && i.Commands["cmdstat_replicaof"] == ""
}

func (l *look) syncRestart() {
	l.eachSynchronous(func(g group, _ view) {
		for _, i := range l.configured(g) {
			switch {
			case i.syncsEveryWrite():
			case l.isSupervised(i.Address): // it always starts as a replica
			case i.startedAsMaster():
				durable := steps(l.setOption(i, "appendonly", "yes"), l.setOption(i, "no-appendfsync-on-rewrite", "no"), l.configSet(i, "appendfsync", "always"))
				l.find(Warning, i.Address, "this master appears to have started as a master and does not sync every write to disk; if it restarts that way, it can overwrite its replicas and lose acknowledged writes",
					steps(note("add `--replicaof 127.0.0.1 1` to the command line of every server, as the start-as-replica systemd drop-ins do; in the configuration file, a promotion would remove it"),
						note("or sync every write to disk, which is slower:"), durable.disabled()),
					quote(i.Address, "INFO commandstats", "role master, and no SLAVEOF or REPLICAOF since the start or CONFIG RESETSTAT"),
					quote(i.Address, "CONFIG GET appendonly appendfsync", i.Config["appendonly"]+", "+i.Config["appendfsync"]))
			default:
				l.skip(i.Address, "a server does not reveal its command line; without appendfsync always, verify that it starts with --replicaof")
			}
		}
	})
}

func (l *look) syncDisklessLoad() {
	const option = "repl-diskless-load"
	l.eachSynchronous(func(g group, _ view) {
		for _, i := range l.configured(g) {
			if syncrep.FlushesEarly(i.Config[option]) {
				l.find(Error, i.Address, "this instance deletes its data before it has received a whole snapshot, which can lose acknowledged writes in synchronous mode",
					l.configSet(i, option, "disabled"), quote(i.Address, "CONFIG GET "+option, i.Config[option]))
			}
		}
	})
}

func (l *look) syncEviction() {
	l.eachSynchronous(func(g group, _ view) {
		for _, i := range l.answering(g) {
			if policy := i.Info["maxmemory_policy"]; i.Info.Number("maxmemory") > 0 && policy != "" && policy != "noeviction" {
				l.find(Warning, i.Address, "as master, this instance evicts keys at maxmemory, and synchronous mode does not protect acknowledged writes from eviction",
					steps(note("if the application can handle OOM errors instead of evictions:"), l.configSet(i, "maxmemory-policy", "noeviction").disabled()),
					quote(i.Address, "INFO memory", "maxmemory "+i.Info["maxmemory"]+", maxmemory_policy "+policy))
			}
		}
	})
}

func (l *look) syncACL() {
	l.eachSynchronous(func(g group, _ view) {
		for _, i := range l.answering(g) {
			b := &i.Barrier
			for _, user := range b.Refused {
				l.find(Error, i.Address, "the proxy's user "+user+" lacks an ACL permission to confirm writes, so its clients get NOPERM",
					l.grantBarrier(i, user), quote(i.Address, "ACL LOG", "recent denials for "+user))
			}
			switch {
			case b.Refused != nil:
			case b.Untested != "":
				l.skip(i.Address, b.Untested)
			case b.User == "":
				l.skip(i.Address, "the proxies' login is unknown; --config tests the Sentinel's user, which embedded proxies use by default")
			case b.Denied != nil:
				l.find(Warning, i.Address, "user "+b.User+" may not run "+list(b.Denied)+"; a proxy that has no master-user of its own cannot confirm writes on this instance",
					l.grantBarrier(i, b.User), quote(i.Address, "MULTI, "+strings.Join(b.Denied, ", "), "NOPERM"))
			}
		}
	})
}

func (l *look) grantBarrier(i *Instance, user string) script {
	last := len(i.Barrier.Rules) - 1
	return steps(l.grant(i, user, i.Barrier.Rules[:last]...), l.grantChannel(i, user, i.Barrier.Rules[last]), l.aclSave(i))
}
