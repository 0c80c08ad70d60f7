package conf

import (
	"net/netip"
	"slices"
	"strings"
)

// logins tells of passwords that lack their other half.
func (r *reviewer) logins() {
	for _, s := range r.subjects() {
		if s.AuthUser != nil && *s.AuthUser != "" && s.AuthPass == nil && r.state.SecretFiles.Find(AuthPassFile, s.line[len(s.line)-1]) == nil {
			at, _ := r.option(s, "auth-user")
			r.warn(at, aim{}, "user-without-password", "add `"+strings.Join(s.setting("auth-pass"), " ")+" <password>`",
				"auth-user is set without auth-pass, so this Sentinel does not authenticate to the instances of %s", s.all)
		}
	}
	if r.state.SentinelUser != "" && r.state.SentinelPass.Reveal() == "" && r.state.SecretFiles.Find(SentinelPassFile, "") == nil {
		r.warn(r.find("sentinel", "sentinel-user"), aim{}, "user-without-password", "add `sentinel sentinel-pass <password>`",
			"sentinel-user is set without sentinel-pass, so this Sentinel does not authenticate to its peers as that user")
	}
	at, locked := r.defaultUser()
	if locked && r.state.PeerLogin().Password.Reveal() == "" {
		r.warn(at, aim{}, "peers-without-password", "set `sentinel sentinel-pass <password>`, and sentinel-user if needed, on every Sentinel",
			"this Sentinel requires a password but has none for its peers; Sentinels that share this configuration will reject each other")
	}
}

// defaultUser returns the position of the line `user default`, if any, and whether clients must log
// in.
func (r *reviewer) defaultUser() (at place, locked bool) {
	if r.state.SecretFiles.Find(RequirePassFile, "") != nil {
		return place{}, true // the file overrides nopass
	}
	locked = r.state.RequirePass.Reveal() != ""
	for _, s := range r.stated {
		if s.words[0] != "user" || len(s.words) < 2 || s.words[1] != "default" {
			continue
		}
		at, locked = s.place, true
		for _, rule := range s.words[2:] {
			switch rule = lower(rule); {
			case rule == "nopass":
				locked = r.state.RequirePass.Reveal() != ""
			case rule == "resetpass", rule == "reset", rule == "off", strings.HasPrefix(rule, ">"), strings.HasPrefix(rule, "#"):
				locked = true
			}
		}
	}
	return at, locked
}

const textOpenDoor = "this Sentinel has no password: any client that can connect can force a failover or reconfigure it"

// ReviewOpenACL adds the warning for an ACL file whose default user needs no password. Check
// cannot know that, because it does not read the ACL file.
func (r *Report) ReviewOpenACL() {
	if r.exposed() {
		r.Problems = append(r.Problems, Problem{Severity: IsWarning, Code: "open-door", Message: textOpenDoor,
			Hint: "give the default user a password in " + r.Config.Settings.ACLFile + ", bind to a private network, or use a firewall"})
	}
}

// exposed reports whether other hosts can connect while the default user has no password.
func (r *Report) exposed() bool {
	set := &r.Config.Settings
	public := slices.ContainsFunc(set.Bind, func(addr string) bool {
		addr = strings.TrimPrefix(addr, "-")
		ip, err := netip.ParseAddr(addr)
		return addr != "localhost" && (err != nil || !ip.IsLoopback())
	})
	return public && !set.ProtectedMode && (set.Port != 0 || set.TLS.Port != 0)
}

// door tells of a Sentinel that anybody may command.
func (r *reviewer) door() {
	_, locked := r.defaultUser()
	open := !locked && r.exposed() && r.Config.Settings.ACLFile == ""
	if open {
		at := r.find("bind")
		if at.n == 0 {
			at = r.find("protected-mode")
		}
		r.warn(at, aim{}, "open-door", "set requirepass on every Sentinel, bind to a private network, or use a firewall", textOpenDoor)
	}
	if !r.state.DenyScriptsReconfig {
		worse := ""
		if open {
			worse = ", and no password is required"
		}
		r.warn(r.find("sentinel", "deny-scripts-reconfig"), aim{}, "scripts-by-command", "set `sentinel deny-scripts-reconfig yes`",
			"any client allowed to run SENTINEL SET can make this Sentinel execute any program on its host%s", worse)
	}
}

// names tells of masters some of whose instances announce a name and others an IP, so that
// one instance can be known twice.
func (r *reviewer) names() {
	if !r.state.AnnounceHostnames {
		return
	}
	for _, m := range r.state.Masters {
		_, masterIP := CanonicalIP(m.Addr.Host)
		for _, addr := range m.Replicas {
			if _, ip := CanonicalIP(addr.Host); ip == masterIP {
				continue
			}
			at := r.find("sentinel", "known-replica", m.Name, addr.Host)
			if at.n == 0 {
				at = r.find("sentinel", "known-slave", m.Name, addr.Host)
			}
			r.warn(at, word(wordHost), "names-and-addresses", "set `replica-announce-ip <name>` on every Redis instance",
				"master %s mixes host names and IP addresses: the master is %s and this replica is %s", m.Name, m.Addr.Host, addr.Host)
			break
		}
	}
}

// unsavedNames warns of host names that the first rewrite replaces with IP addresses. A file that has
// been rewritten no longer shows whether it had any.
func (r *reviewer) unsavedNames() {
	if !r.state.ResolveHostnames || r.state.AnnounceHostnames {
		return
	}
	hasName := slices.ContainsFunc(r.state.Masters, func(m *Master) bool {
		_, isIP := CanonicalIP(m.Addr.Host)
		return !isIP
	})
	if hasName || r.state.MyID != "" {
		r.warn(r.find("sentinel", "resolve-hostnames"), aim{}, "names-not-saved", "add `sentinel announce-hostnames yes`, name the master by its host name in `sentinel monitor`, and set `replica-announce-ip <name>` on every Redis instance",
			"without announce-hostnames, host names are saved as IP addresses, so a restarted Sentinel does not find a server that has a new address")
	}
}

// sameAddress tells of masters that are one instance.
func (r *reviewer) sameAddress() {
	first := map[Endpoint]string{}
	for _, m := range r.state.Masters {
		if m.Addr.Port == 0 {
			continue
		}
		if other, taken := first[m.Addr]; taken {
			r.warn(r.find("sentinel", "monitor", m.Name), wordsFrom(wordHost), "same-address", "remove the `sentinel` lines of one of the two masters",
				"masters %s and %s have the same address, so that instance could be failed over twice", other, m.Name)
			continue
		}
		first[m.Addr] = m.Name
	}
}

// known tells of lines about instances that cannot be true together.
func (r *reviewer) known() {
	for _, m := range r.state.Masters {
		if m.Addr.Port != 0 && slices.Contains(m.Replicas, m.Addr) {
			r.warn(r.find("sentinel", "known-replica", m.Name, m.Addr.Host), wordsFrom(wordHost), "known-contradiction", "remove this line",
				"master %s is listed as its own replica", m.Name)
		}
		at := map[Endpoint]string{}
		for _, p := range m.Sentinels {
			line := r.find("sentinel", "known-sentinel", m.Name, p.Addr.Host)
			switch other, taken := at[p.Addr]; {
			case p.RunID == r.state.MyID:
				r.warn(line, wordsFrom(wordHost), "known-contradiction", "remove this line",
					"master %s lists this Sentinel's own ID as a peer", m.Name)
			case taken && p.Addr.Port != 0:
				r.warn(line, wordsFrom(wordHost), "known-contradiction", "remove the stale Sentinel's line; it still counts toward the majority",
					"master %s lists two Sentinels at the same address: %s and %s", m.Name, shortID(other), shortID(p.RunID))
			}
			at[p.Addr] = p.RunID
		}
	}
}

// shortID is what people tell ids apart by.
func shortID(id string) string { return id[:min(len(id), 8)] }
