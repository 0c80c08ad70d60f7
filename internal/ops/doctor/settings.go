package doctor

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"gosentinel/quorum"
)

// basicOptions are those that every Sentinel, of any kind, shows in SENTINEL MASTER.
var basicOptions = []string{"quorum", "down-after-milliseconds", "failover-timeout", "parallel-syncs"}

// sharedGlobals are Redis Sentinel's global settings that must agree. All of gosentinel's own must, unless they are local.
var sharedGlobals = []string{"resolve-hostnames", "announce-hostnames"}

// setting is a row of SENTINEL SETTINGS, nil if there is none. master is "" for a global one.
func (s *Sentinel) setting(master, name string) Fields { return s.Settings[master][name] }

func (l *look) disagreeSettings() {
	for _, g := range l.groups {
		for _, name := range basicOptions {
			l.disagree(g, name)
		}
		var sentinels []*Sentinel
		for _, v := range g.views {
			sentinels = append(sentinels, v.at)
		}
		l.disagreeOwn(g.name, l.target(g.name), sentinels)
		l.calledOtherwise(g)
		l.unwatched(g)
	}
	var all []*Sentinel
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		all = append(all, s)
		if s.SettingsRefusal != "" {
			l.skip(s.Address, "gosentinel's own options were not compared: "+s.SettingsRefusal)
		}
	}
	l.disagreeOwn("Sentinels", "", all)
}

// commonest is the value that occurs most often; of several, the one that gets there first.
func commonest(values []string) (most string) {
	count := map[string]int{}
	best := 0
	for _, v := range values {
		if count[v]++; count[v] > best {
			most, best = v, count[v]
		}
	}
	return most
}

func (g *group) values(option string) (all []string) {
	for _, v := range g.views {
		all = append(all, v.Fields[option])
	}
	return all
}

// recommended is the value that all Sentinels should have. Every check uses it, so
// that one fix does not undo another.
func (l *look) recommended(g group, option string) string {
	most := commonest(g.values(option))
	n, _ := strconv.Atoi(most)
	switch option {
	case "quorum":
		all, live := g.widest().known()
		if live = max(live, len(g.views)); n > live || all >= 3 && n == 1 || live >= 3 && n == live {
			return strconv.Itoa(quorum.Majority(live))
		}
	case "down-after-milliseconds":
		need, _, _ := l.neededDownAfter(g)
		return strconv.FormatInt(max(int64(n), need.Milliseconds()), 10)
	case "parallel-syncs":
		if g.stopsAllReads(n) != nil {
			return "1"
		}
	}
	return most
}

// disagree finds a basic option on which Sentinels differ.
func (l *look) disagree(g group, name string) {
	if len(slices.Compact(g.values(name))) < 2 {
		return
	}
	var evidence []string
	for _, v := range g.views {
		evidence = append(evidence, quote(v.at.Address, "SENTINEL MASTER "+g.name, name+" "+v.Fields[name]))
	}
	l.find(Warning, g.name, differs(name), l.sentinelSetAll(g, name, l.recommended(g, name)), evidence...)
}

func differs(name string) string {
	return "Sentinels have different values for " + name + ", so behavior depends on which one leads the failover"
}

// compared are the names of a master's settings, or of the global ones, that only SENTINEL SETTINGS shows and that must agree.
func compared(master string, sentinels []*Sentinel) (names []string) {
	for _, s := range sentinels {
		for name, row := range s.Settings[master] { // in any order: sorted below
			shared := master != "" || strings.HasPrefix(name, "gosentinel-") || slices.Contains(sharedGlobals, name)
			// calledOtherwise compares the effect of cluster-shard.
			if shared && row["local"] != "yes" && !slices.Contains(basicOptions, name) && name != "gosentinel-cluster-shard" && name != "gosentinel-sync-record" {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// disagreeOwn compares the settings that gosentinel reports in SENTINEL SETTINGS.
func (l *look) disagreeOwn(subject, master string, sentinels []*Sentinel) {
	for _, name := range compared(master, sentinels) {
		var values, evidence []string
		have := slices.DeleteFunc(slices.Clone(sentinels), func(s *Sentinel) bool { return s.setting(master, name) == nil })
		for _, s := range have {
			row := s.setting(master, name)
			shown := cmp.Or(row["value"], "unset")
			if row["secret"] == "yes" && row["value"] != "" {
				shown = "***"
			}
			values = append(values, row["value"])
			evidence = append(evidence, quote(s.Address, strings.TrimSpace("SENTINEL SETTINGS "+master), name+" "+shown+" ("+row["source"]+")"))
		}
		most := commonest(values)
		if name == syncOption { // the highest is in force, and a lower one would weaken the guarantee
			most = slices.MaxFunc(values, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
		}
		var fix script
		for k, s := range have {
			if values[k] != most {
				fix = steps(fix, l.align(s, master, name, most, have[slices.Index(values, most)]))
			}
		}
		if fix != nil {
			l.find(Warning, subject, differs(name), fix, evidence...)
		}
	}
}

// align gives a setting of s the value that it has on model.
func (l *look) align(s *Sentinel, master, name, value string, model *Sentinel) script {
	row := s.setting(master, name)
	switch {
	// A user goes with its password, and Sentinels refuse to change scripts by default.
	case row["secret"] == "yes", name == "auth-user", strings.HasSuffix(name, "-script"):
		return note("give " + s.Address + " the same " + name + " as " + model.Address)
	case row["settable"] != "yes":
		where := "configuration file"
		if row["source"] == "command-line" {
			where = "command line"
		}
		return note("in the " + where + " of " + s.Address + ", set " + strings.TrimPrefix(name, "gosentinel-") + " as on " + model.Address + " (" + cmp.Or(value, "unset") + "), then restart it")
	case master == "" && l.isSupervised(s.Address) && row["source"] != "runtime": // a run-time value would hide the file's
		return note("set " + name + " in sentinel.conf as on " + model.Address + " (" + cmp.Or(value, "unset") + ")")
	case master == "":
		return steps(l.onSentinel(s, "CONFIG", "SET", name, value), s.overridden("", name))
	}
	return l.change(s, master, name, row["value"], value)
}

// change takes an option of a master from one value, in the form of SENTINEL SETTINGS, to another.
func (l *look) change(s *Sentinel, master, name, from, to string) (fix script) {
	switch name {
	case "gosentinel-failover-limit":
		return l.sentinelSet(s, master, name, strings.Fields(cmp.Or(to, "0 0"))...)
	case "rename-command", "gosentinel-candidate", "gosentinel-cluster-shard":
	default:
		return l.sentinelSet(s, master, name, to)
	}
	old, wanted := strings.Split(from, ", "), strings.Split(to, ", ")
	for _, entry := range old {
		if key, _, ok := strings.Cut(entry, " "); ok && !slices.ContainsFunc(wanted, func(w string) bool { return strings.HasPrefix(w, key+" ") }) {
			unset := map[string]string{"rename-command": key, "gosentinel-candidate": "normal", "gosentinel-cluster-shard": "none"}[name]
			fix = steps(fix, l.sentinelSet(s, master, name, key, unset))
		}
	}
	for _, entry := range wanted {
		if key, value, ok := strings.Cut(entry, " "); ok && !slices.Contains(old, entry) {
			fix = steps(fix, l.sentinelSet(s, master, name, key, value))
		}
	}
	return fix
}

// monitor has s monitor a master with the settings of another Sentinel. MONITOR alone
// would add a voter that has default timeouts and cannot log in.
func (l *look) monitor(s *Sentinel, g group, model view) script {
	name, at := l.target(g.name), model.Fields
	start := []string{"MONITOR", name}
	if name != g.name {
		start = []string{"CLUSTER", name, "MONITOR"}
	}
	fix := l.onSentinel(s, append(start, at["ip"], at["port"], l.recommended(g, "quorum"))...)
	for _, option := range basicOptions[1:] {
		if option != "parallel-syncs" || name == g.name {
			fix = steps(fix, l.sentinelSet(s, name, option, l.recommended(g, option)))
		}
	}
	if model.at.Settings == nil {
		return steps(fix, note("copy any other settings of "+name+" from "+model.at.Address+", above all auth-user and auth-pass"))
	}
	for _, option := range compared(name, []*Sentinel{model.at}) {
		switch row := model.at.setting(name, option); {
		case row["source"] == "default" || row["value"] == "":
		case option == "auth-pass":
			fix = steps(fix, note("set AUTH_PASS to the auth-pass of "+name), l.setAuthPass(s, name))
		case row["settable"] != "yes" || row["secret"] == "yes" || strings.HasSuffix(option, "-script"):
			fix = steps(fix, note("copy "+option+" from the configuration of "+model.at.Address))
		default:
			fix = steps(fix, l.change(s, name, option, "", row["value"]))
		}
	}
	return fix
}
