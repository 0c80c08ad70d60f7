package conf

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
)

// Source is where the value of a setting comes from.
type Source string

// The sources.
const (
	SourceDefault     Source = "default"
	SourceFile        Source = "config-file"
	SourceCommandLine Source = "command-line"
	SourceRuntime     Source = "runtime"
)

// Setting is the effective value of one setting.
//
// Rule: K-2.26.
type Setting struct {
	Master string // or cluster; "" for a global setting
	Name   string
	Value  string // "" = unset; a secret is replaced by a short digest
	Source Source
	Secret bool
	// Settable means that SENTINEL SET or SENTINEL CONFIG SET can change it.
	Settable bool
	// Local means that it is expected to differ between Sentinels.
	Local bool
}

// alwaysDescribed are the Redis directives that are listed even at their default.
var alwaysDescribed = strings.Fields(`acl-pubsub-default aclfile bind dir logfile maxclients port protected-mode requirepass tcp-keepalive
	timeout tls-auth-clients tls-port tls-replication`)

// localSettings name this host's addresses, files and process. So does every *-file setting.
var localSettings = strings.Fields(`aclfile announce-ip announce-port bind bind-source-addr daemonize dir logfile pidfile port proc-title-template
	server_cpulist supervised syslog-ident tls-ca-cert-dir tls-client-key-file-pass tls-key-file-pass tls-port unixsocket unixsocketgroup
	unixsocketperm gosentinel-external-address gosentinel-external-port gosentinel-external-replica-address
	gosentinel-history gosentinel-http gosentinel-trace gosentinel-verify-names tls-alt-key-file-pass`)

// ownValues return the global `#gosentinel` settings as SENTINEL SETTINGS shows them.
var ownValues = map[string]func(s *State) []string{
	"drain":             func(s *State) []string { return []string{strconv.FormatInt(s.Drain.Milliseconds(), 10)} },
	ownExternalAddress:  externalAddressLines,
	ownExternalReplicas: externalReplicaLines,
	ownExternalPort:     func(s *State) []string { return sizeWords(int64(s.ExternalPort)) },
	ownTranslatedUser:   func(s *State) []string { return wordIfSet(s.TranslatedUser) },
	"hello-auth":        func(s *State) []string { return []string{cmp.Or(s.HelloAuth, AuthOff)} },
	"history":           func(s *State) []string { return []string{cmp.Or(s.History, "yes")} },
	"history-size":      func(s *State) []string { return sizeWords(s.HistorySize) },
	"http":              func(s *State) []string { return []string{doorWords(s.HTTP)} },
	"http-metrics":      func(s *State) []string { return []string{cmp.Or(s.HTTPMetrics, "masters")} },
	"http-pprof":        func(s *State) []string { return []string{yesNo(s.HTTPPprof)} },
	"http-tls":          func(s *State) []string { return wordIfSet(s.HTTPTLS) },
	"log-format":        func(s *State) []string { return []string{cmp.Or(s.LogFormat, "text")} },
	"strict-durability": func(s *State) []string { return []string{yesNo(s.StrictDurability)} },
	"trace":             func(s *State) []string { return wordIfSet(s.TraceFile) },
	"trace-size":        func(s *State) []string { return sizeWords(s.TraceSize) },
	"verify-names":      func(s *State) []string { return s.VerifyNames },
	"zone-of": func(s *State) (lines []string) {
		for _, z := range s.Zones {
			lines = append(lines, z.Key+" "+z.Value)
		}
		return lines
	},
}

func wordIfSet(s string) []string {
	if s == "" {
		return nil
	}
	return []string{s}
}

func sizeWords(n int64) []string {
	if n == 0 {
		return nil
	}
	return []string{strconv.FormatInt(n, 10)}
}

func doorWords(doors []Door) string {
	if len(doors) == 1 && doors[0] == (Door{}) {
		return "yes"
	}
	words := make([]string, len(doors))
	for i, d := range doors {
		if d.Optional {
			words[i] = "-"
		}
		switch {
		case strings.Contains(d.Host, ":"):
			words[i] += "[" + d.Host + "]:"
		case d.Host != "":
			words[i] += d.Host + ":"
		}
		words[i] += strconv.Itoa(d.Port)
	}
	return cmp.Or(strings.Join(words, " "), "no")
}

// Fingerprint returns what Setting.Value holds for a secret; "" for the empty one.
func Fingerprint(secret string) string { return digest(Secret{secret}) }

// digest lets two Sentinels' secrets be compared. It is too short to identify a secret.
func digest(secrets ...Secret) string {
	var texts []string
	for _, s := range secrets {
		texts = append(texts, s.text)
	}
	if strings.Join(texts, "") == "" {
		return ""
	}
	sum := sha256.Sum256([]byte("gosentinel setting\n" + strings.Join(texts, "\n")))
	return "sha256:" + hex.EncodeToString(sum[:4])
}

// describer lists the settings of a state that began with a configuration.
type describer struct {
	*origins
	state *State
	list  []Setting
}

// Describe returns the effective settings of a Sentinel that was started with v and now
// has the given state. With a name, it returns only those of that master or cluster, or
// of the cluster of that shard; none if there is no such name.
//
// Rule: K-2.26.
func Describe(v Values, state State, name string) []Setting {
	d := &describer{origins: v.sources(), state: &state}
	if name == "" {
		d.globals(v.all())
	}
	for _, c := range state.Clusters {
		if slices.ContainsFunc(c.Shards, func(m *Master) bool { return m.Name == name }) {
			name = c.Name
		}
	}
	// The configured entries of each list option, so that a removed entry counts as a change.
	entries := map[settingKey][]settingKey{}
	for _, configured := range []layer{d.file, d.args} {
		for k := range configured { // order does not matter
			if k.entry != "" {
				entries[k.with(k.name)] = append(entries[k.with(k.name)], k)
			}
		}
	}
	state.eachSubject(func(subject settingKey, scope Scope, set *Options) {
		for i := range options {
			if o := &options[i]; (name == "" || name == subject.owner) && o.IsOf(scope) && o.IsSetting() {
				d.option(subject.with(o.Name), o, set, entries[subject.with(o.Name)])
			}
		}
	})
	return d.list
}

// add lists a setting. If it is a secret, a password file can replace it.
func (d *describer) add(s Setting) {
	s.Local = slices.Contains(localSettings, s.Name) || strings.HasSuffix(s.Name, "-file")
	if s.Secret {
		setting := strings.TrimPrefix(s.Name, ownOption) + "-file"
		if f := d.state.SecretFiles.Find(setting, s.Master); f != nil {
			s.Value, s.Settable = digest(f.Values...), false
			if setting == AuthPassFile || setting == SentinelPassFile {
				s.Value = digest(f.Values[:min(1, len(f.Values))]...) // the others are never sent
			}
			s.Source = cmp.Or(d.sources[ownOption+f.String()], SourceFile)
		}
	}
	d.list = append(d.list, s)
}

func (d *describer) source(k settingKey, value string) Source {
	if configured, source := d.configured(k); configured == value {
		return source
	}
	return SourceRuntime
}

func (d *describer) globals(vals []value) {
	for i := range runtimeGlobals {
		g := &runtimeGlobals[i]
		k := globalKey(g.name)
		s := Setting{Name: g.name, Value: g.get(d.state), Source: d.source(k, g.value(d.state)), Secret: k.isSecret(), Settable: g.name != denyScripts}
		if s.Secret {
			s.Value = Fingerprint(s.Value)
		}
		d.add(s)
	}
	fixed := func(name, value string) {
		d.add(Setting{Name: name, Value: value, Source: cmp.Or(d.sources[name], SourceDefault), Secret: isSecretName(name)})
	}
	for name, values := range ownValues { // order does not matter
		fixed(ownOption+name, strings.Join(slices.Sorted(slices.Values(values(d.state))), ", "))
	}
	fixed(ownOption+"hello-secret", digest(d.state.HelloSecrets...))
	fixed("state-config-file", d.state.StateFile)
	for i := range table {
		name := table[i].name
		switch {
		case findGlobal(name) != nil:
		case isSecretName(name) && (vals[i].text != "" || name == "requirepass" || d.state.SecretFiles.Find(name+"-file", "") != nil):
			fixed(name, Fingerprint(vals[i].text))
		case d.sources[name] != "" || slices.Contains(alwaysDescribed, name):
			fixed(name, table[i].shown(vals[i]))
		}
	}
	slices.SortFunc(d.list, func(a, b Setting) int { return cmp.Compare(a.Name, b.Name) })
}

// shown returns the value of a Redis directive without quotes.
func (d *directive) shown(v value) string {
	switch d.kind {
	case kindText, kindDir, kindNotify:
		return v.text
	case kindBind, kindReplicaOf, kindPercentiles, kindOOMValues, kindSave:
		return strings.Join(v.list, " ")
	case kindOutputLimits:
		var classes []string
		for _, l := range limitLines("", v, v) {
			classes = append(classes, l.text[1:])
		}
		return strings.Join(classes, ", ")
	}
	return d.scalar(v)
}

// bySpecificity orders the sources: a list is attributed to the last that contributes.
var bySpecificity = []Source{SourceDefault, SourceFile, SourceCommandLine, SourceRuntime}

func (d *describer) option(k settingKey, o *Option, set *Options, configured []settingKey) {
	values := layer{k: ""}
	for _, entry := range configured {
		values[entry] = ""
	}
	values.addOption(k, o, set)
	s := Setting{Master: k.owner, Name: o.Name, Source: SourceDefault, Secret: o.Secret, Settable: o.Script == "" || !d.state.DenyScriptsReconfig}
	for key, value := range values { // order does not matter
		if source := d.source(key, value); slices.Index(bySpecificity, source) > slices.Index(bySpecificity, s.Source) {
			s.Source = source
		}
	}
	s.Value = string(o.Append(nil, set))
	switch {
	case o.Secret:
		s.Value = Fingerprint(s.Value)
	case o.form == anyLines:
		s.Value = strings.Join(slices.Sorted(strings.SplitSeq(s.Value, "\n")), ", ")
	}
	d.add(s)
}
