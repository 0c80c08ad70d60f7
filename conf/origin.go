package conf

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/wire/certname"
	"gosentinel/internal/wire/resp"
)

// What a setting can belong to, as the state file spells it.
const (
	ofGlobal  = "global"
	ofMaster  = "master"
	ofCluster = "cluster"
	ofUser    = "user"
)

// Names of keys that are not directives of their own.
const (
	keyAddress = "address" // of a `monitor` line, or the seeds of a cluster
	keyID      = "myid"
	keyQuorum  = "quorum"
	keyRules   = "rules" // of a user
	keyRole    = "role"  // the rules of a role; its kind is ofUser
)

// settingKey identifies one value. Each entry of a list option has its own key, so
// that a change to one entry does not override the others.
type settingKey struct{ kind, name, owner, entry string }

func globalKey(name string) settingKey { return settingKey{kind: ofGlobal, name: name} }

func userKey(name string) settingKey { return settingKey{kind: ofUser, name: keyRules, owner: name} }

func roleKey(name string) settingKey { return settingKey{kind: ofUser, name: keyRole, owner: name} }

// aclKey returns the key of a line that begins with `user` or `role`.
func aclKey(keyword, name string) settingKey {
	if lower(keyword) == keyRole {
		return roleKey(name)
	}
	return userKey(name)
}

// keyword returns the first word of the line of a user or a role.
func (k settingKey) keyword() string {
	if k.name == keyRole {
		return keyRole
	}
	return ofUser
}

// with returns the key of another setting of the same master or cluster.
func (k settingKey) with(name string) settingKey {
	return settingKey{kind: k.kind, name: name, owner: k.owner}
}

// option returns nil unless k is an option of a master or a cluster.
func (k settingKey) option() *Option {
	if k.kind != ofMaster && k.kind != ofCluster {
		return nil
	}
	return FindOption(k.name)
}

func (k settingKey) isSecret() bool {
	o := k.option()
	return o != nil && o.Secret || k.kind == ofUser || k.kind == ofGlobal && isSecretName(k.name)
}

func isSecretName(name string) bool {
	return strings.HasSuffix(name, "pass") || strings.HasSuffix(name, "-secret") || name == "masterauth"
}

// String names the setting in a log line.
func (k settingKey) String() string {
	switch k.kind {
	case ofGlobal:
		return k.name
	case ofUser:
		return "ACL " + k.keyword() + " '" + k.owner + "'"
	}
	return strings.TrimSpace(k.name+" "+k.entry) + " of " + k.kind + " '" + k.owner + "'"
}

// layer holds the values that one source sets, each as the canonical words of its
// line. The value "" is the default; a key that the source does not set is absent.
type layer map[settingKey]string

// keys returns the keys in a stable order.
func (l layer) keys() []settingKey {
	return slices.SortedFunc(maps.Keys(l), func(a, b settingKey) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.owner, b.owner), cmp.Compare(a.name, b.name), cmp.Compare(a.entry, b.entry))
	})
}

// origins records what the operator configured. A value that differs from it was
// set at run time. It does not change after Load.
type origins struct {
	// keepsDefaultUser means that a rewrite must write `user default` even if it only repeats requirepass.
	keepsDefaultUser bool

	file, args layer
	// shadowed are run-time values that the command line hides. They are saved again,
	// and apply once the option is gone.
	shadowed layer
	// sources covers the global settings that cannot change at run time.
	sources map[string]Source
}

// sources returns what Load recorded, or an empty record.
func (v Values) sources() *origins { return cmp.Or(v.origins, &origins{}) }

// configured returns the value that applies without a run-time change.
func (o *origins) configured(k settingKey) (value string, source Source) {
	if v, ok := o.args[k]; ok {
		return v, SourceCommandLine
	}
	if v, ok := o.file[k]; ok {
		return v, SourceFile
	}
	return "", SourceDefault
}

// runtimeGlobal is a global setting that the state file can hold.
type runtimeGlobal struct {
	name, def string
	get       func(s *State) string
}

// runtimeGlobals are the settings of SENTINEL CONFIG SET, and deny-scripts-reconfig,
// which earlier versions copied into the state file.
var runtimeGlobals = []runtimeGlobal{
	{"announce-hostnames", "no", func(s *State) string { return yesNo(s.AnnounceHostnames) }},
	{"announce-ip", "", func(s *State) string { return s.AnnounceIP }},
	{"announce-port", "0", func(s *State) string { return strconv.Itoa(s.AnnouncePort) }},
	{denyScripts, "yes", func(s *State) string { return yesNo(s.DenyScriptsReconfig) }},
	{"loglevel", "notice", func(s *State) string { return cmp.Or(lower(s.LogLevel), "notice") }},
	{"resolve-hostnames", "no", func(s *State) string { return yesNo(s.ResolveHostnames) }},
	{"sentinel-pass", "", func(s *State) string { return s.SentinelPass.Reveal() }},
	{"sentinel-user", "", func(s *State) string { return s.SentinelUser }},
	{verifyHostnames, certname.Auto, func(s *State) string { return cmp.Or(s.VerifyHostnames, certname.Auto) }},
}

const denyScripts = "deny-scripts-reconfig"

func findGlobal(name string) *runtimeGlobal {
	if i := slices.IndexFunc(runtimeGlobals, func(g runtimeGlobal) bool { return g.name == name }); i >= 0 {
		return &runtimeGlobals[i]
	}
	return nil
}

// value returns the setting as a layer holds it.
func (g *runtimeGlobal) value(s *State) string {
	if v := g.get(s); v != g.def {
		return asWord(v)
	}
	return ""
}

func asWord(s string) string { return string(resp.AppendWord(nil, s)) }

// IsSetting is false for what Sentinels learn, such as maintenance, the record of synchronous mode and
// the data history. SENTINEL SET cannot change those.
func (o *Option) IsSetting() bool {
	_, isLearned := o.field.(learnedWord)
	return !isLearned && o.Name != ownOption+"maintenance" && o.Name != syncRecordOption
}

// lineValues returns the values of each line of the option, none at its default.
func (o *Option) lineValues(set *Options) []string {
	if !o.isSet(set) {
		return nil
	}
	return strings.Split(string(o.append(nil, set, resp.AppendWord)), "\n")
}

// entryOf returns what distinguishes a line of a list option from its other lines.
func entryOf(values string) string {
	first, _, _ := resp.CutWord(values)
	return lower(first)
}

// addOption adds the values of an option that is not at its default.
func (l layer) addOption(k settingKey, o *Option, set *Options) {
	for _, values := range o.lineValues(set) {
		if o.form == anyLines {
			k.entry = entryOf(values)
		}
		l[k] = values
	}
}

// eachSubject calls f for each master and cluster, with a key that lacks a name.
func (s *State) eachSubject(f func(subject settingKey, scope Scope, set *Options)) {
	for _, m := range s.Masters {
		f(settingKey{kind: ofMaster, owner: m.Name}, OfMasters, &m.Options)
	}
	for _, c := range s.Clusters {
		f(settingKey{kind: ofCluster, owner: c.Name}, OfClusters, &c.Options)
	}
}

// effective returns all values of s that can change at run time and are not the default.
func effective(s *State, users []string) layer {
	all := userLayer(users)
	for i := range runtimeGlobals {
		if v := runtimeGlobals[i].value(s); v != "" {
			all[globalKey(runtimeGlobals[i].name)] = v
		}
	}
	s.eachSubject(func(subject settingKey, scope Scope, set *Options) {
		for i := range options {
			if o := &options[i]; o.IsOf(scope) && o.IsSetting() {
				all.addOption(subject.with(o.Name), o, set)
			}
		}
	})
	return all
}

// userLayer indexes `user` and `role` lines.
func userLayer(lines []string) layer {
	users := layer{}
	for _, line := range lines {
		keyword, rest, _ := strings.Cut(line, " ")
		if name, rules, ok := resp.CutWord(rest); ok && !strings.Contains(line, "\n") {
			users[aclKey(keyword, name)] = strings.TrimSpace(rules)
		}
	}
	return users
}

// mention is where a setting was given; a zero place means that it was not.
type mention struct{ file, args place }

// onCommandLine reports whether a line was made from the daemon's options.
func (l *loader) onCommandLine(p place) bool {
	return p.file == "" && l.optionsFrom > 0 && p.n >= l.optionsFrom
}

// keyOf returns the setting that a queued line sets; false for learned state.
func (l *loader) keyOf(line sentinelLine) (settingKey, bool) {
	name := lower(line.words[0])
	switch {
	case findGlobal(name) != nil, name == keyID:
		return globalKey(name), true
	case name == "monitor":
		return settingKey{kind: ofMaster, name: keyQuorum, owner: line.of}, true
	case name == "cluster":
		return settingKey{kind: ofCluster, name: keyQuorum, owner: line.of}, true
	case name == "cluster-set" && len(line.words) > 2:
		name = line.words[2]
	case subDirectives[name].apply != nil:
		return settingKey{}, false
	}
	o, kind, scope := FindOption(name), ofMaster, OfMasters
	if l.clusters[line.of] != nil {
		kind, scope = ofCluster, OfClusters
	}
	if o == nil || !o.IsOf(scope) || !o.IsSetting() {
		return settingKey{}, false
	}
	return settingKey{kind: kind, name: o.Name, owner: line.of}, true
}

// subjectOptions returns the options of the master or cluster of k; nil if it is not monitored.
func (l *loader) subjectOptions(k settingKey) *Options {
	if m := l.masters[k.owner]; m != nil && k.kind == ofMaster {
		return &m.Master.Options
	}
	if c := l.clusters[k.owner]; c != nil && k.kind == ofCluster {
		return &c.Cluster.Options
	}
	return nil
}

// current returns what the lines applied so far make of a setting.
func (l *loader) current(k settingKey) layer {
	if k == globalKey(keyID) {
		return layer{k: l.cfg.State.MyID}
	}
	if k.kind == ofGlobal {
		l.cfg.State.LogLevel = reader(l.vals).word("loglevel")
		return layer{k: findGlobal(k.name).value(&l.cfg.State)}
	}
	values := layer{}
	if o, set := k.option(), l.subjectOptions(k); set != nil {
		if o.form != anyLines {
			values[k] = ""
		}
		values.addOption(k, o, set)
	}
	return values
}

// mention must be called before a line that sets k is applied. Options follow the
// file, so the first option for k still finds the file's value in place.
func (l *loader) mention(k settingKey) {
	m := l.mentions[k]
	if !l.onCommandLine(l.here) {
		m.file = l.here
	} else {
		if m.file.n > 0 && m.args.n == 0 && k.kind != ofUser {
			maps.Copy(l.origins.file, l.current(k))
		}
		m.args = l.here
	}
	l.mentions[k] = m
}

// mentionGlobal notes the source of a global setting that is not a `sentinel` line.
func (l *loader) mentionGlobal(name string) {
	switch {
	case findGlobal(name) != nil:
		l.mention(globalKey(name))
	case l.inState:
		l.origins.sources[name] = SourceRuntime
	case !l.onCommandLine(l.here):
		l.origins.sources[name] = SourceFile
	default:
		if l.origins.sources[name] == SourceFile && !slices.Contains(accumulating, name) {
			l.notice("The command line overrides " + name + " of the config file")
		}
		l.origins.sources[name] = SourceCommandLine
	}
}

// mentionOwn notes the source of a global `#gosentinel` setting or a password file.
func (l *loader) mentionOwn(words []string) {
	name := ownOption + words[0]
	if (words[0] == AuthPassFile || words[0] == UserPassFile) && len(words) > 1 {
		name += " " + words[1]
	}
	l.mentionGlobal(name)
}

// accumulating are the global settings whose lines add to each other.
var accumulating = []string{"client-output-buffer-limit", ownOption + "hello-secret", ownOption + "zone-of", "save"}

// settle fills the layers after all lines have been applied.
func (l *loader) settle() {
	o := l.origins
	for k, m := range l.mentions { // order does not matter
		if k.kind == ofUser {
			continue
		}
		into := o.file
		if m.args.n > 0 {
			into = o.args
		}
		for entry, v := range l.current(k) { // order does not matter
			if was, inFile := o.file[entry]; entry.entry == "" || !inFile || was != v {
				into[entry] = v
			}
		}
	}
	for _, m := range l.cfg.State.Masters {
		l.settleAddress(settingKey{kind: ofMaster, owner: m.Name}, m.Addr)
	}
	for _, c := range l.cfg.State.Clusters {
		l.settleAddress(settingKey{kind: ofCluster, owner: c.Name}, c.Seeds...)
	}
	for _, k := range o.args.keys() {
		if was, inFile := o.file[k]; inFile && was != o.args[k] {
			l.notice("The command line overrides " + k.String() + " of the config file" + change(k, was, o.args[k]))
		}
	}
}

func (l *loader) settleAddress(subject settingKey, addrs ...Endpoint) {
	into := l.origins.file
	if l.mentions[subject.with(keyQuorum)].args.n > 0 {
		into = l.origins.args
	}
	into[subject.with(keyAddress)] = addressList(addrs...)
}

func addressList(addrs ...Endpoint) string {
	texts := make([]string, len(addrs))
	for i, a := range addrs {
		texts[i] = a.Host + " " + strconv.Itoa(a.Port)
	}
	return strings.Join(texts, ", ")
}

// spelled returns a value of a layer with the default written out; "" means unset.
func spelled(k settingKey, value string) string {
	if value != "" {
		return value
	}
	if g := findGlobal(k.name); g != nil && k.kind == ofGlobal {
		return g.def
	}
	if o := k.option(); o != nil && o.form == oneLine {
		return string(o.append(nil, &defaults, resp.AppendWord))
	}
	return ""
}

// change describes two values for the log. Renamed commands are treated as secrets.
func change(k settingKey, loser, winner string) string {
	if k.isSecret() || k.name == "rename-command" {
		return ""
	}
	return " (" + cmp.Or(spelled(k, winner), "unset") + " instead of " + cmp.Or(spelled(k, loser), "unset") + ")"
}

// notice logs something that is intended, so check-config does not report it.
func (l *loader) notice(text string) {
	l.cfg.Log = append(l.cfg.Log, LogLine{Level: '*', Text: text, Ours: true})
}
