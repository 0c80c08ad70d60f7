package doctor

import (
	"slices"
	"strings"

	"gosentinel/internal/base/plural"
)

// The checks for servers that Sentinels cannot use, and for replicas that do not replicate.
//
// Rule: O-131.

// ConnectionError is why a Sentinel cannot use a server or a peer.
type ConnectionError struct {
	Fault        string // its class, as in SENTINEL EXPLAIN
	Text, Advice string
}

// faultAuth is the class of a rejected login.
const faultAuth = "auth"

// undiscoveredReason is why the replicas and the Sentinels of a group cannot be counted.
const undiscoveredReason = "the master was never reached, so its replicas and other Sentinels are unknown"

// undiscovered reports whether the Sentinel knows no other member of the group because it has never
// reached the master.
func (v view) undiscovered() bool {
	failing := v.Fields.Down() || len(v.ConnectionErrors) > 0
	return v.NeverReplied && failing && len(v.Replicas) == 0 && len(v.Sentinels) == 0
}

// skipUndiscovered notes a group that a check cannot judge, and reports whether v is such a view.
func (l *look) skipUndiscovered(g group, v view) bool {
	if v.undiscovered() {
		l.skip(g.name, undiscoveredReason)
	}
	return v.undiscovered()
}

// connectionError returns the error that v reports for an address, or nil.
func (l *look) connectionError(v view, address string) *ConnectionError {
	for _, f := range slices.Concat([]Fields{v.Fields}, v.Replicas) {
		e, failing := v.ConnectionErrors[f.Address()]
		if failing && l.same(f.Address(), address) {
			return &e
		}
	}
	return nil
}

// failsOtherwise reports whether Sentinels know why they cannot use i, and none of them blames its login.
func (l *look) failsOtherwise(g group, i *Instance) bool {
	known := false
	for _, v := range g.views {
		e := l.connectionError(v, i.Address)
		if e != nil && e.Fault == faultAuth {
			return false
		}
		known = known || e != nil
	}
	return known
}

// deniesCommand reports whether the ACL of Sentinel's user is known to lack a permission.
func (i *Instance) deniesCommand() bool {
	return slices.ContainsFunc(i.Rights, func(r Right) bool { return strings.HasPrefix(r.Answer, "NOPERM") })
}

// blamesLogin reports whether sentinel-auth reports i.
func (l *look) blamesLogin(g group, i *Instance) bool {
	if l.tlsBlocked(i.Address) != nil || i.deniesCommand() {
		return false
	}
	rejected := slices.ContainsFunc(g.views, func(v view) bool {
		e := l.connectionError(v, i.Address)
		return e != nil && e.Fault == faultAuth
	})
	// gosentinel reports a rejected login, so only Redis Sentinel leaves the cause open.
	hidesCause := slices.ContainsFunc(g.sees(l, i), func(v view) bool { return v.ConnectionErrors == nil })
	downWithoutCause := hidesCause && l.shut(g, i.Address) && !l.failsOtherwise(g, i)
	return i.Barred != "" || rejected || downWithoutCause
}

// hasOtherCause reports whether a more specific check reports why Sentinels cannot use i.
func (l *look) hasOtherCause(g group, i *Instance) bool {
	host, _ := split(i.Address)
	isStale := slices.ContainsFunc(g.newest().Replicas, func(r Fields) bool {
		return l.same(r.Address(), i.Address) && r.Millis("s-down-time") >= deadReplicaAfter
	})
	return l.blamesLogin(g, i) || l.tlsBlocked(i.Address) != nil || i.deniesCommand() || l.leadsHome(host) || isStale
}

func (l *look) serverUnreachable() {
	for _, g := range l.groups {
		for _, i := range g.instances {
			failing := g.sees(l, i)
			unexplained := len(i.Info) > 0 && !l.failsOtherwise(g, i) // SDOWN for another reason than the connection
			if len(failing) > 0 && !unexplained && !l.hasOtherCause(g, i) {
				l.reportUnreachable(g, i, failing)
			}
		}
	}
}

func (l *look) reportUnreachable(g group, i *Instance, failing []view) {
	severity, role := Warning, "a replica"
	if i == g.master(l) {
		severity, role = Error, "the master"
	}
	cause := "it does not reply"
	advice := "check that it is running, that the address and its bind setting are correct, and that no firewall blocks it"
	var evidence []string
	for _, v := range failing {
		e := l.connectionError(v, i.Address)
		if e == nil {
			evidence = append(evidence, quote(v.at.Address, "connection to "+i.Address, "down"))
			continue
		}
		cause, advice = e.Text, e.Advice
		evidence = append(evidence, quote(v.at.Address, "connection to "+i.Address, e.Text))
	}
	own := "replies"
	if i.Refusal != "" {
		own = i.Refusal
	}
	evidence = append(evidence, quote("this host", "connection to "+i.Address, own))
	sentence := plural.Count(len(failing), "Sentinel") + " cannot use this server, " + role + " of " + g.name + ": " + cause
	l.find(severity, i.Address, sentence, note(advice), evidence...)
	l.addConsequences(i.Address)
}

// addConsequences completes the last finding, which says why Sentinels cannot use a server.
func (l *look) addConsequences(address string) {
	found := &l.findings[len(l.findings)-1]
	for _, k := range l.candidates(l.groupsAt, address) {
		g, unaware := l.groups[k], 0
		for _, v := range g.views {
			if v.undiscovered() && l.same(v.Fields.Address(), address) {
				unaware++
			}
		}
		if unaware > 0 {
			found.Consequences = append(found.Consequences,
				plural.Count(unaware, "Sentinel")+plural.Form(unaware, " has", " have")+" discovered neither the replicas of "+g.name+" nor other Sentinels",
				"no failover of "+g.name+" is possible, whatever the quorum")
		}
		if l.same(g.newest().Fields.Address(), address) {
			found.Consequences = append(found.Consequences, l.proxyConsequences(g)...)
		}
	}
}

// linkIsDown reports whether a replica responds, but neither replicates nor synchronizes. The
// replica's own INFO is newer than the Sentinel's copy.
func linkIsDown(r Fields, i *Instance) bool {
	if r.Down() || r.Has("disconnected") {
		return false
	}
	if len(i.Info) == 0 {
		return r["runid"] != "" && r["role-reported"] == "slave" && r["master-link-status"] == "err"
	}
	busy := i.Info["master_sync_in_progress"] == "1" || i.Info["loading"] == "1"
	return i.Info["master_link_status"] == "down" && !busy
}

func (l *look) replicaLinkDown() {
	for _, g := range l.unlessLoading() {
		master := g.master(l)
		if master == nil || len(g.sees(l, master)) > 0 {
			continue // the links are down because the master is
		}
		v := g.newest()
		for _, r := range v.Replicas {
			i := l.instance(g, r.Address())
			if !linkIsDown(r, i) {
				continue
			}
			evidence := quote(v.at.Address, "SENTINEL REPLICAS "+g.name, r.Address()+" master-link-status err")
			if len(i.Info) > 0 {
				evidence = quote(i.Address, "INFO replication", "master_link_status down, master_link_down_since_seconds "+i.Info["master_link_down_since_seconds"])
			}
			sentence := "this replica of " + g.name + " has no replication link to " + following(r) + ", so it serves stale data and lacks the latest writes"
			l.find(Warning, r.Address(), sentence, l.relink(i, master), evidence)
		}
	}
}

// relink fixes the link of a replica. Only a wrong masterauth can be seen from outside.
func (l *look) relink(replica, master *Instance) script {
	general := note("the log of " + replica.Address + " has the cause; check its free disk space, its masterauth, masteruser and tls-replication, and its route to the master")
	if replica.Config == nil || master.Config == nil || replica.Config["masteruser"] != "" {
		return general
	}
	if master.Config["requirepass"] == "" && replica.Config["masterauth"] != "" {
		return steps(note("the master has no password, so it rejects this replica's masterauth"), l.configSet(replica, "masterauth", ""))
	}
	return general
}
