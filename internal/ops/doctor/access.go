package doctor

import (
	"slices"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/wire/certname"
)

// rejoinAuth looks at each pair, since any instance can become the master of any other.
func (l *look) rejoinAuth() {
	for _, g := range l.groups {
		all := l.configured(g)
		for _, i := range all {
			var masters, passwords []string
			for _, m := range all {
				wanted, given := m.Config["requirepass"], i.Config["masterauth"]
				if m == i || wanted == "" {
					continue
				}
				passwords = append(passwords, wanted)
				unknown := wanted == HiddenPassword || i.Config["masteruser"] != "" // whether it fits
				if wanted != given && (given == "" || !unknown) {
					masters = append(masters, m.Address)
				}
			}
			if masters == nil {
				continue
			}
			has := "a different password"
			if i.Config["masterauth"] == "" {
				has = "not set"
			}
			fix := steps(note("set MASTERAUTH to the password of "+masters[0]+" (of masteruser, if replicas log in as another user than `default`)"),
				l.onInstance(i, "CONFIG", "SET", "masterauth").withVariable("", "MASTERAUTH"), l.persist(i))
			if l.isSupervised(i.Address) {
				fix = note("give this server the masteruser and the password that " + masters[0] + " accepts")
			}
			if len(slices.Compact(passwords)) > 1 && i.Config["masteruser"] == "" {
				fix = note("the instances have different passwords, so no masterauth fits them all: give them one requirepass, and use it as masterauth and auth-pass")
			}
			l.find(Error, i.Address, "masterauth does not match the password of "+list(masters)+"; this instance cannot replicate from "+plural.Form(len(masters), "it", "them")+" after a failover",
				fix, quote(i.Address, "CONFIG GET masterauth", has), quote(masters[0], "CONFIG GET requirepass", "***"))
		}
	}
}

func (l *look) sentinelAuth() {
	for _, g := range l.groups {
		for _, i := range g.instances {
			down := g.sees(l, i)
			if i.Refusal != "" && i.Code != "" && i.User == "" && len(down) == 0 {
				l.skipInstance(i, i.Address, i.Refusal)
			}
			if !l.blamesLogin(g, i) {
				continue
			}
			var evidence []string
			cause := "their password for " + g.name + " is wrong, or the network blocks them"
			for _, v := range down {
				e := l.connectionError(v, i.Address)
				if e == nil || e.Fault != faultAuth {
					evidence = append(evidence, quote(v.at.Address, "SENTINEL MASTER, REPLICAS "+g.name, i.Address+" is down"))
					continue
				}
				cause = "their password for " + g.name + " is wrong or missing"
				evidence = append(evidence, quote(v.at.Address, "connection to "+i.Address, e.Text))
			}
			answer := "PONG"
			if i.Barred != "" {
				answer = i.Barred
			} else if i.Refusal != "" {
				answer = i.Refusal
			}
			l.find(Error, i.Address, "this instance responds, but Sentinels cannot use it: "+cause,
				l.admit(g, i), append(evidence, quote(i.Address, "PING", answer))...)
			l.addConsequences(i.Address)
		}
	}
}

// admit lets Sentinels log in to i. A Sentinel has one password for the whole group, so
// it is changed only where it works for no instance.
func (l *look) admit(g group, i *Instance) (fix script) {
	for _, v := range g.views {
		works := func(o *Instance) bool { return o.Barred == "" && !slices.Contains(g.sees(l, o), v) }
		if !slices.ContainsFunc(g.instances, works) {
			fix = steps(fix, l.setAuthPass(v.at, g.name))
		}
	}
	switch {
	case fix != nil:
		return steps(note("set AUTH_PASS to the password that the instances accept; also set auth-user unless the user is `default`"), fix)
	case i.Barred == "":
		return note("Sentinels can use other instances of " + g.name + ": check the network to this one, and give it the same user and password as the others")
	}
	if i.User != "default" { // it may not exist yet
		fix = l.grantAll(i)
	}
	if l.isSupervised(i.Address) {
		return steps(note("enable the user "+i.User+" on this server, with the password that the other servers accept"), fix)
	}
	return steps(note("set AUTH_PASS to the Sentinels' auth-pass, which the other instances accept"), fix,
		l.onInstance(i, "ACL", "SETUSER", i.User, "on").withVariable(">", "AUTH_PASS"), l.aclSave(i))
}

func (l *look) peerAuth() {
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		peers := l.lockedOut(s)
		if len(peers) == 0 || l.tlsBlocked(s.Address) != nil {
			continue
		}
		var names, evidence []string
		fix := note("set SENTINEL_PASS to a password that every Sentinel accepts; also set sentinel-user unless the user is `default`")
		for _, p := range peers {
			names = append(names, p.Address)
			evidence = append(evidence, quote(p.Address, "SENTINEL SENTINELS", s.Address+" is down"))
			if p.setting("", "sentinel-pass")["settable"] == "no" || l.isSupervised(p.Address) {
				fix = steps(fix, note("write that password to the sentinel-pass-file of "+p.Address))
				continue
			}
			fix = steps(fix, l.onSentinel(p, "CONFIG", "SET", "sentinel-pass").withVariable("", "SENTINEL_PASS"), p.overridden("", "sentinel-pass"))
		}
		answer := "replies only after AUTH"
		if s.Refusal != "" {
			answer = s.Refusal
			// A Sentinel sends one password to all peers: that of s would lock it out of the others.
			if slices.ContainsFunc(peers, func(p *Sentinel) bool { return !p.Open }) {
				fix = note("give " + s.Address + " the same requirepass or ACL user as the other Sentinels, and restart it")
			}
		}
		l.find(Error, s.Address, "this Sentinel requires a password, and "+list(names)+" cannot authenticate to it", fix, append(evidence, quote(s.Address, "PING", answer))...)
	}
}

// tlsBlocked is the evidence that TLS keeps Sentinels from a node, nil if there is none.
// A Sentinel's report counts only if the node responds to doctor's own connection.
func (l *look) tlsBlocked(address string) (evidence []string) {
	responds, mismatch := false, ""
	see := func(at, refusal, code, own string) {
		if l.same(at, address) {
			responds, mismatch = refusal == "" || code != "" || own != "", own
		}
	}
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		see(s.Address, s.Refusal, s.Code, s.Mismatch)
	}
	for _, k := range l.candidates(l.instancesAt, address) {
		i := &l.Instances[k]
		see(i.Address, i.Refusal, i.Code, i.Mismatch)
	}
	for _, k := range l.candidates(l.groupsAt, address) {
		for _, v := range l.groups[k].views {
			isDown := func(f Fields) bool { return f.Down() && l.same(f.Address(), address) }
			line := ""
			if cause := v.TLSFailures[address]; cause != "" && responds {
				line = quote(v.at.Address, "connection to "+address, cause)
			} else if mismatch != "" && slices.ContainsFunc(slices.Concat([]Fields{v.Fields}, v.Replicas, v.Sentinels), isDown) {
				line = quote(v.at.Address, "connection to "+address, "down")
			}
			if line != "" && !slices.Contains(evidence, line) {
				evidence = append(evidence, line)
			}
		}
	}
	if evidence != nil && mismatch != "" {
		evidence = append(evidence, quote("this host", "connection to "+address, mismatch))
	}
	return evidence
}

func (l *look) tlsMismatch() {
	seen := map[string]bool{}
	judge := func(address, kind, mismatch string) {
		if seen[address] {
			return
		}
		seen[address] = true
		if evidence := l.tlsBlocked(address); evidence != nil {
			l.find(Error, address, "this "+kind+" is running, but a TLS mismatch keeps Sentinels from connecting to it", tlsRemedy(evidence), evidence...)
			l.addConsequences(address)
		} else if strings.Contains(mismatch, "expired") {
			l.skip(address, "doctor's own connection failed ("+mismatch+")")
		} else if mismatch != "" {
			l.skip(address, "doctor's own connection failed ("+mismatch+"); check --tls, --cacert, --cert and --key")
		}
	}
	for i := range l.Sentinels {
		judge(l.Sentinels[i].Address, "Sentinel", l.Sentinels[i].Mismatch)
	}
	for i := range l.Instances {
		judge(l.Instances[i].Address, "instance", l.Instances[i].Mismatch)
	}
}

func tlsRemedy(evidence []string) script {
	if strings.Contains(strings.Join(evidence, "\n"), certname.MismatchPrefix) {
		return note("if this is the right server, " + certname.Remedy)
	}
	return steps(
		note("with `tls-replication yes`, Sentinels use TLS for every server and peer; with `no`, for none. This node must announce the matching port (tls-port or port)"),
		note("each side's tls-ca-cert-file must accept the other's certificate. Edit the configuration file of the side that differs, and restart it"))
}

func (l *look) openSentinel() {
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		if s.Open && s.Exposed == "" && s.BindUnknown {
			l.skip(s.Address, "it requires no password, and does not report its listening addresses; run doctor from another host, or with its --config")
		}
		if !s.Open || s.Exposed == "" {
			continue
		}
		severity, worse := Warning, ""
		if l.File != nil && !l.File.DenyScripts {
			severity, worse = Error, ", and can make it run programs because deny-scripts-reconfig is no"
		}
		l.find(severity, s.Address, "this Sentinel requires no password: any client that reaches it can trigger failovers and change its configuration"+worse, steps(
			note("first give the new password to clients, and to every Sentinel as `sentinel sentinel-pass`, so that the Sentinels keep their quorum"),
			note("then add `requirepass` to each configuration file, remove any `user default ... nopass` line, and restart the Sentinels one at a time")),
			quote(s.Address, "PING", "PONG, without AUTH"), quote(s.Address, "listening address", s.Exposed))
	}
}
