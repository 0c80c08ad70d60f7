package settings

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
)

const (
	ownOptionPrefix = "gosentinel-"
	maskedSecret    = "******"
	sourceUnknown   = "unknown"
)

// settingKey names a setting; master is empty for a global one.
type settingKey struct{ master, option string }

// settingValue is one Sentinel's value. That of a secret is a fingerprint.
type settingValue struct {
	value, source           string
	secret, local, settable bool
}

// memberSettings is what one Sentinel reports of its configuration.
type memberSettings struct {
	*admin.Member
	values map[settingKey]settingValue
	order  []settingKey
	// limited explains why only the few settings of Redis Sentinel's replies are known.
	limited string
	// stateFile is the value of state-config-file, or "".
	stateFile string
}

func (m *memberSettings) put(key settingKey, v settingValue) {
	if _, known := m.values[key]; !known {
		m.order = append(m.order, key)
	}
	m.values[key] = v
}

// selection says what readSettings reads.
type selection struct {
	masters, global bool
	stateFile       bool // set stateFile even without global
}

// querySettings sends SENTINEL SETTINGS. It names the master if that is enough, because the full reply
// has dozens of rows for each master.
func querySettings(ctx context.Context, client *admin.Client, m *admin.Member, want selection) (any, error) {
	if owners := m.Owners(); len(owners) == 1 && !want.global && !want.stateFile {
		reply, err := client.Ask(ctx, m.Address, "SENTINEL", "SETTINGS", owners[0])
		if survey.Code(err) != "ERR" { // ERR: the master has just been removed
			return reply, err
		}
	}
	return client.Ask(ctx, m.Address, "SENTINEL", "SETTINGS")
}

// readSettings reads the options of m's masters, or its global settings, or both.
//
// Rule: O-111.
func readSettings(ctx context.Context, client *admin.Client, m *admin.Member, want selection) (*memberSettings, error) {
	masters, global := want.masters, want.global
	all := &memberSettings{Member: m, values: map[settingKey]settingValue{}, limited: "Redis Sentinel"}
	if m.Kind() == survey.Ours {
		reply, err := querySettings(ctx, client, m, want)
		switch survey.Code(err) {
		case "NOPERM":
			all.limited = "this user lacks +sentinel|settings"
		default:
			all.limited = ""
			owners := m.Owners()
			for _, f := range survey.ListOf(reply) {
				if f["name"] == "state-config-file" {
					all.stateFile = f["value"]
				}
				if _, wanted := slices.BinarySearch(owners, f["master"]); wanted && masters || f["master"] == "" && global {
					all.put(settingKey{f["master"], f["name"]},
						settingValue{f["value"], f["source"], f["secret"] == "yes", f["local"] == "yes", f["settable"] == "yes"})
				}
			}
			return all, err
		}
	}
	if masters {
		all.putMasterFields()
	}
	if !global {
		return all, nil
	}
	reply, err := client.Ask(ctx, m.Address, "SENTINEL", "CONFIG", "GET", "*")
	fields := survey.FieldsOf(reply)
	for _, o := range globalOptions {
		if value, reported := fields[o.name]; reported {
			all.put(settingKey{"", o.name}, settingValue{comparableValue(value, o.secret), sourceUnknown, o.secret, o.local, true})
		}
	}
	if masters && survey.Code(err) != "" {
		return all, nil // the masters' options are still worth showing
	}
	return all, err
}

// putMasterFields takes the options that SENTINEL MASTER shows.
func (m *memberSettings) putMasterFields() {
	for _, x := range m.Masters {
		for _, o := range conf.AllOptions() {
			owner := m.Owner(x.Name)
			if value, shown := x.Fields[o.Name]; (shown || o.Script != "") && (owner == x.Name || o.IsOf(conf.OfClusters)) {
				m.put(settingKey{owner, o.Name}, settingValue{value: value, source: sourceUnknown, settable: true})
			}
		}
	}
}

// comparableValue returns a value as SENTINEL SETTINGS reports it.
func comparableValue(value string, secret bool) string {
	if secret {
		return conf.Fingerprint(value)
	}
	return value
}

// Report is the output of config get and config diff.
type Report struct {
	Settings []Setting      `json:"settings"`
	Unread   []admin.Unread `json:"not_queried,omitempty"`
	Notes    []string       `json:"notes,omitempty"`
	Total    int            `json:"-"` // Sentinels in the group
}

// Setting is one option with its values on all Sentinels.
type Setting struct {
	Master  string  `json:"master,omitempty"`
	Option  string  `json:"option"`
	Secret  bool    `json:"secret,omitempty"`
	Differs bool    `json:"differs"`
	Values  []Value `json:"values"`
}

// Value is a value with the Sentinels that have it from the same source.
type Value struct {
	Value     string   `json:"value"`
	Source    string   `json:"source"`
	Sentinels []string `json:"sentinels"`
}

// Read compares the options of the named masters, or the global settings, or everything.
func Read(ctx context.Context, client *admin.Client, names []string, globalOnly bool) (*Report, error) {
	g, err := client.OpenGroup(ctx, admin.Query{Names: names, Scope: admin.Possible})
	if err != nil {
		return nil, err
	}
	r := &Report{Settings: []Setting{}, Total: len(g)}
	var read []*memberSettings
	limited := map[string][]string{}
	for _, m := range g {
		if why := m.Unusable(); why != "" {
			r.Unread = append(r.Unread, admin.Unread{Address: m.Address, Error: why})
			continue
		}
		all, err := readSettings(ctx, client, m, selection{masters: !globalOnly, global: len(names) == 0})
		if err != nil {
			r.Unread = append(r.Unread, admin.Unread{Address: m.Address, Error: survey.Reason(err)})
			continue
		}
		read = append(read, all)
		if all.limited != "" {
			limited[all.limited] = append(limited[all.limited], m.Address)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(limited)) {
		r.Notes = append(r.Notes, "Only some options, and no sources, are known for "+strings.Join(limited[why], ", ")+" ("+why+").")
	}
	if note := client.UncertainNote(g); note != "" {
		r.Notes = append(r.Notes, note)
	}
	r.compare(read)
	return r, nil
}

func (r *Report) compare(read []*memberSettings) {
	var keys []settingKey
	seen := map[settingKey]bool{}
	// Sentinels that report everything come first, so that they determine the order.
	for _, m := range slices.SortedStableFunc(slices.Values(read), func(a, b *memberSettings) int { return strings.Compare(a.limited, b.limited) }) {
		for _, key := range m.order {
			if !seen[key] {
				seen[key], keys = true, append(keys, key)
			}
		}
	}
	slices.SortStableFunc(keys, func(a, b settingKey) int { return strings.Compare(a.master, b.master) })
	for i, key := range keys {
		if key.master != "" && (i == 0 || keys[i-1].master != key.master) {
			if x := compareMonitoring(key.master, read); x.Differs {
				r.Settings = append(r.Settings, x)
			}
		}
		r.Settings = append(r.Settings, compareSetting(key, read))
	}
}

// compareMonitoring reports it as one difference if peers list a Sentinel for a master that it does not monitor.
func compareMonitoring(master string, read []*memberSettings) Setting {
	x := Setting{Master: master, Option: "monitor"}
	for _, m := range read {
		if m.Monitors(master) {
			x.add("yes", sourceUnknown, m.Address)
		} else if m.IsListedFor(master) {
			x.add("no", sourceUnknown, m.Address)
		}
	}
	x.Differs = len(x.Values) > 1
	return x
}

func compareSetting(key settingKey, read []*memberSettings) Setting {
	x := Setting{Master: key.master, Option: key.option}
	local, customized := false, false
	for _, m := range read {
		if v, reported := m.values[key]; reported {
			x.Secret, local, customized = x.Secret || v.secret, local || v.local, customized || v.source != "default"
		}
	}
	for _, m := range read {
		switch v, reported := m.values[key]; {
		case reported:
			x.add(v.value, v.source, m.Address)
		case key.master != "" && !m.Monitors(key.master):
		case m.limited == "":
			x.add("", "default", m.Address)
		case m.Kind() != survey.Ours && customized && key.master != "" && strings.HasPrefix(key.option, ownOptionPrefix):
			x.add("", "unsupported", m.Address)
		}
	}
	var distinct []string
	for _, v := range x.Values {
		if !slices.Contains(distinct, v.Value) {
			distinct = append(distinct, v.Value)
		}
	}
	x.Differs = len(distinct) > 1 && !local
	// Fingerprints stay out of the output: they would allow guessing a weak password.
	secrets := slices.DeleteFunc(distinct, func(v string) bool { return v == "" })
	for i := range x.Values {
		switch v := &x.Values[i]; {
		case !x.Secret || v.Value == "":
		case len(secrets) > 1:
			v.Value = fmt.Sprintf("%s (%d)", maskedSecret, slices.Index(secrets, v.Value)+1)
		default:
			v.Value = maskedSecret
		}
	}
	return x
}

func (x *Setting) add(value, source, sentinel string) {
	i := slices.IndexFunc(x.Values, func(v Value) bool { return v.Value == value && v.Source == source })
	if i < 0 {
		i, x.Values = len(x.Values), append(x.Values, Value{Value: value, Source: source})
	}
	x.Values[i].Sentinels = append(x.Values[i].Sentinels, sentinel)
}

// optionSpellings returns the names that a typed option name can stand for.
func optionSpellings(typed string) []string {
	name := strings.ToLower(typed)
	if o := conf.FindOption(name); o != nil {
		return []string{o.Name}
	}
	return []string{name, ownOptionPrefix + name, name + "-milliseconds"}
}

// Filter removes the settings that match none of the patterns, if there are any.
func (r *Report) Filter(patterns []string, global bool) error {
	matches := func(pattern string, x Setting) bool {
		return slices.ContainsFunc(optionSpellings(pattern), func(name string) bool {
			ok, _ := path.Match(name, x.Option) // a malformed pattern matches nothing
			return ok
		})
	}
	for _, p := range patterns {
		switch {
		case len(r.Unread) == r.Total, slices.ContainsFunc(r.Settings, func(x Setting) bool { return matches(p, x) }):
		case global:
			return admin.Errorf(admin.Failed, "no Sentinel reports a global setting that matches %q%s", p, suggestOption(p, true))
		default:
			return admin.Errorf(admin.Failed, "no Sentinel reports an option that matches %q%s; for settings that belong to no master, use --global", p, suggestOption(p, false))
		}
	}
	r.Settings = slices.DeleteFunc(r.Settings, func(x Setting) bool {
		return len(patterns) > 0 && !slices.ContainsFunc(patterns, func(p string) bool { return matches(p, x) })
	})
	return nil
}
