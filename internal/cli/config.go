package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gosentinel/conf"
	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
)

const (
	ownOptionPrefix = "gosentinel-"
	maskedSecret    = "******"
	sourceUnknown   = "unknown"
)

func (w *world) config() *cobra.Command {
	return parentCommand(&cobra.Command{
		Use:   "config get|set|diff",
		Short: "Show, change or compare settings on all Sentinels",
		Long: "Each Sentinel has its own copy of a master's options, and SENTINEL SET changes\n" +
			"only one of them. These subcommands work on all Sentinels of the group.",
		Example: "  gosentinel config get mymaster\n  gosentinel config set mymaster down-after 5s\n  gosentinel config diff",
	}, w.configGet(), w.configSet(), w.configDiff())
}

func (w *world) configGet() *cobra.Command {
	var global bool
	c := &cobra.Command{
		Use:   "get [MASTER|CLUSTER|--global [OPTION...]]",
		Short: "Show settings and where each value comes from",
		Long: "Shows each value, its source and the Sentinels that have it. The source is\n" +
			"default, config-file, command-line or runtime, or unknown if the Sentinel does\n" +
			"not report it. An OPTION can contain * and ?. Passwords are masked.",
		Example: `  # All options of one master, or some of them
  gosentinel config get mymaster
  gosentinel config get mymaster down-after quorum

  # Settings that belong to no master
  gosentinel config get --global`,
		Args: cobra.ArbitraryArgs,
	}
	c.Flags().BoolVar(&global, "global", false, "show the settings that belong to no master")
	w.command(c, func(ctx context.Context, s *session, args []string) error {
		var names []string
		if !global && len(args) > 0 {
			names, args = args[:1], args[1:]
		}
		r, err := s.readConfig(ctx, names, global)
		if err != nil {
			return err
		}
		if err := r.keep(args, global); err != nil {
			return err
		}
		if err := s.print(r, r.table(), r.Notes); err != nil {
			return err
		}
		return admin.IncompleteRead(r.Unread, r.total)
	})
	completeOptions(c, &global)
	return c
}

func (w *world) configDiff() *cobra.Command {
	var global bool
	c := &cobra.Command{
		Use:   "diff [MASTER|CLUSTER...]",
		Short: "Show settings that differ between Sentinels",
		Long: "Compares the options of the named masters, or else all masters and the global\n" +
			"settings. It ignores settings that are expected to differ, such as port and\n" +
			"announce-ip. It exits with 1 if there is a difference.",
		Example: "  gosentinel config diff\n  gosentinel config diff mymaster --json",
		Args: func(_ *cobra.Command, args []string) error {
			if global && len(args) > 0 {
				return fmt.Errorf("unexpected argument %q: --global takes no name", args[0])
			}
			return nil
		},
	}
	c.Flags().BoolVar(&global, "global", false, "compare only the settings that belong to no master")
	return w.command(c, func(ctx context.Context, s *session, names []string) error {
		r, err := s.readConfig(ctx, names, global)
		if err != nil {
			return err
		}
		r.Settings = slices.DeleteFunc(r.Settings, func(x comparedSetting) bool { return !x.Differs })
		summary := "No differences among " + plural.Count(r.total-len(r.Unread), "Sentinel") + "."
		if n := len(r.Settings); n > 0 {
			summary = plural.Count(n, "setting") + plural.Form(n, " differs.", " differ.")
		} else if len(r.Notes) > 0 {
			summary = "No differences in the options that could be compared."
		}
		if err := s.print(r, r.table(), append(slices.Clone(r.Notes), summary)); err != nil {
			return err
		}
		incomplete := admin.IncompleteRead(r.Unread, r.total)
		if len(r.Settings) > 0 {
			return &failure{statusNotSo, incomplete}
		}
		return incomplete
	})
}

// completeOptions completes option names after the name of the master.
func completeOptions(c *cobra.Command, global *bool) {
	masters := c.ValidArgsFunction
	c.ValidArgsFunction = func(c *cobra.Command, args []string, typed string) (names []cobra.Completion, _ cobra.ShellCompDirective) {
		switch {
		case *global:
			for _, o := range globalOptions {
				names = append(names, o.name)
			}
		case len(args) == 0:
			return masters(c, args, typed)
		default:
			for _, o := range conf.AllOptions() {
				if o.IsSetting() {
					names = append(names, o.Name)
				}
			}
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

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
}

func (m *memberSettings) put(key settingKey, v settingValue) {
	if _, known := m.values[key]; !known {
		m.order = append(m.order, key)
	}
	m.values[key] = v
}

// readSettings reads the options of m's masters, or its global settings, or both.
//
// Rule: O-111.
func (s *session) readSettings(ctx context.Context, m *admin.Member, masters, global bool) (*memberSettings, error) {
	all := &memberSettings{Member: m, values: map[settingKey]settingValue{}, limited: "Redis Sentinel"}
	if m.Kind() == survey.Ours {
		reply, err := s.Ask(ctx, m.Address, "SENTINEL", "SETTINGS")
		switch survey.Code(err) {
		case "ERR":
			all.limited = "older gosentinel"
		case "NOPERM":
			all.limited = "this user lacks +sentinel|settings"
		default:
			all.limited = ""
			owners := m.Owners()
			for _, f := range survey.ListOf(reply) {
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
	reply, err := s.Ask(ctx, m.Address, "SENTINEL", "CONFIG", "GET", "*")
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

// configReport is the output of config get and config diff.
type configReport struct {
	Settings []comparedSetting `json:"settings"`
	Unread   []admin.Unread    `json:"not_queried,omitempty"`
	Notes    []string          `json:"notes,omitempty"`
	total    int               // Sentinels in the group
}

type comparedSetting struct {
	Master  string        `json:"master,omitempty"`
	Option  string        `json:"option"`
	Secret  bool          `json:"secret,omitempty"`
	Differs bool          `json:"differs"`
	Values  []sharedValue `json:"values"`
}

// sharedValue is a value with the Sentinels that have it from the same source.
type sharedValue struct {
	Value     string   `json:"value"`
	Source    string   `json:"source"`
	Sentinels []string `json:"sentinels"`
}

// readConfig compares the options of the named masters, or the global settings, or everything.
func (s *session) readConfig(ctx context.Context, names []string, globalOnly bool) (*configReport, error) {
	g, err := s.groupClient().OpenGroup(ctx, admin.Query{Names: names})
	if err != nil {
		return nil, err
	}
	r := &configReport{Settings: []comparedSetting{}, total: len(g)}
	var read []*memberSettings
	limited := map[string][]string{}
	for _, m := range g {
		if why := m.Unusable(); why != "" {
			r.Unread = append(r.Unread, admin.Unread{Address: m.Address, Error: why})
			continue
		}
		all, err := s.readSettings(ctx, m, !globalOnly, len(names) == 0)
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
	r.compare(read)
	return r, nil
}

func (r *configReport) compare(read []*memberSettings) {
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

// compareMonitoring reports a master that only some Sentinels monitor as one difference.
func compareMonitoring(master string, read []*memberSettings) comparedSetting {
	x := comparedSetting{Master: master, Option: "monitor"}
	for _, m := range read {
		value := "no"
		if m.Monitors(master) {
			value = "yes"
		}
		x.add(value, sourceUnknown, m.Address)
	}
	x.Differs = len(x.Values) > 1
	return x
}

func compareSetting(key settingKey, read []*memberSettings) comparedSetting {
	x := comparedSetting{Master: key.master, Option: key.option}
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

func (x *comparedSetting) add(value, source, sentinel string) {
	i := slices.IndexFunc(x.Values, func(v sharedValue) bool { return v.Value == value && v.Source == source })
	if i < 0 {
		i, x.Values = len(x.Values), append(x.Values, sharedValue{Value: value, Source: source})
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

// keep removes the settings that match none of the patterns, if there are any.
func (r *configReport) keep(patterns []string, global bool) error {
	matches := func(pattern string, x comparedSetting) bool {
		return slices.ContainsFunc(optionSpellings(pattern), func(name string) bool {
			ok, _ := path.Match(name, x.Option) // a malformed pattern matches nothing
			return ok
		})
	}
	for _, p := range patterns {
		switch {
		case len(r.Unread) == r.total, slices.ContainsFunc(r.Settings, func(x comparedSetting) bool { return matches(p, x) }):
		case global:
			return &failure{statusNotSo, fmt.Errorf("no Sentinel reports a global setting that matches %q%s", p, suggestOption(p, true))}
		default:
			return &failure{statusNotSo, fmt.Errorf("no Sentinel reports an option that matches %q%s; for settings that belong to no master, use --global", p, suggestOption(p, false))}
		}
	}
	r.Settings = slices.DeleteFunc(r.Settings, func(x comparedSetting) bool {
		return len(patterns) > 0 && !slices.ContainsFunc(patterns, func(p string) bool { return matches(p, x) })
	})
	return nil
}

func (r *configReport) table() *table {
	t := &table{names: []string{"MASTER", "OPTION", "VALUE", "SOURCE", "SENTINELS"}}
	for _, x := range r.Settings {
		m := fine
		if x.Differs {
			m = warning
		}
		for _, v := range x.Values {
			where := strings.Join(v.Sentinels, ", ")
			if len(v.Sentinels) == r.total && r.total > 1 {
				where = fmt.Sprintf("all %d", r.total)
			}
			t.add(m, cmp.Or(x.Master, "(global)"), x.Option, orDash(v.Value), v.Source, where)
		}
	}
	return t
}
