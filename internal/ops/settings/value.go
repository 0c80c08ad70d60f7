package settings

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/plural"
	"gosentinel/internal/wire/syntax"
)

// maintenanceOption is in the option table but is changed only by SENTINEL MAINTENANCE.
const maintenanceOption = "gosentinel-maintenance"

// globalOption is a setting that SENTINEL CONFIG SET can change.
type globalOption struct {
	name   string
	parse  func(typed string) (string, error)
	secret bool
	local  bool // it identifies one Sentinel
}

var globalOptions = []globalOption{
	{name: "resolve-hostnames", parse: parseYesNo},
	{name: "announce-hostnames", parse: parseYesNo},
	{name: "tls-verify-hostnames", parse: func(typed string) (string, error) { return syntax.Choice(typed, "yes", "no", "auto") }},
	{name: "announce-ip", local: true, parse: func(typed string) (string, error) {
		if typed != "" && !conf.ValidHost(typed) {
			return "", errors.New("expected an IP address or a host name")
		}
		return typed, nil
	}},
	{name: "announce-port", local: true, parse: func(typed string) (string, error) {
		port, err := syntax.Int(typed, 0, 65535)
		return strconv.FormatInt(port, 10), err
	}},
	{name: "sentinel-user"},
	{name: "sentinel-pass", secret: true},
	{name: "loglevel", parse: func(typed string) (string, error) {
		return syntax.Choice(typed, "debug", "verbose", "notice", "warning", "nothing")
	}},
}

func parseYesNo(typed string) (string, error) {
	on, err := syntax.Bool(typed)
	if on {
		return "yes", err
	}
	return "no", err
}

func findGlobalOption(typed string) *globalOption {
	i := slices.IndexFunc(globalOptions, func(o globalOption) bool { return strings.EqualFold(o.name, typed) })
	if i < 0 {
		return nil
	}
	return &globalOptions[i]
}

// redisDurations are Redis Sentinel's options in milliseconds, with their minimums. The
// Sentinels accept only a plain number for them, so the CLI converts units.
var redisDurations = map[string]time.Duration{
	"down-after-milliseconds": time.Millisecond, "failover-timeout": time.Millisecond, "master-reboot-down-after-period": 0,
}

// listOptions hold several entries, and SENTINEL SET changes one entry at a time.
var listOptions = []string{"rename-command", "gosentinel-candidate", "gosentinel-cluster-shard"}

// Assignment is one validated change, in the form that every Sentinel version accepts.
type Assignment struct {
	name   string
	values []string
	secret bool
	option *conf.Option  // nil for a global setting
	global *globalOption // nil for a master's option

	warning string // about a value that is valid but implausible; "" = none
}

func (a *Assignment) isList() bool { return slices.Contains(listOptions, a.name) }

func (a *Assignment) text() string { return strings.Join(a.values, " ") }

// display formats a value of a's option for output.
func (a *Assignment) display(value string) string {
	switch {
	case value == "":
		return "(unset)"
	case a.secret:
		return maskedSecret
	}
	return value
}

// ParseAssignments reads OPTION VALUE... and OPTION=VALUE arguments. readSecret returns the
// password that a typed value stands for.
func ParseAssignments(args []string, global bool, readSecret func(name, typed string) (string, error)) (all []Assignment, err error) {
	if len(args) == 0 {
		return nil, errors.New("missing argument OPTION")
	}
	for len(args) > 0 {
		name, inline, hasInline := strings.Cut(args[0], "=")
		args = args[1:]
		a, count, err := findAssignable(name, global)
		followsPassword := len(all) > 0 && all[len(all)-1].secret
		switch {
		case err != nil && followsPassword && !IsOptionName(name):
			return nil, fmt.Errorf("the argument after the value of %s is not an option; quote a password that contains spaces", all[len(all)-1].name)
		case err != nil:
			return nil, err
		case hasInline && count > 1:
			a.values = strings.Fields(inline)
		case hasInline:
			a.values = []string{inline}
		default:
			n := min(count, len(args))
			a.values, args = slices.Clone(args[:n]), args[n:]
		}
		if len(a.values) != count {
			return nil, fmt.Errorf("%s takes %s", a.name, plural.Count(count, "value"))
		}
		if !a.isList() && slices.ContainsFunc(all, func(other Assignment) bool { return other.name == a.name }) {
			return nil, fmt.Errorf("%s is given twice", a.name)
		}
		if a.secret {
			if a.values[0], err = readSecret(a.name, a.values[0]); err != nil {
				return nil, err
			}
		}
		typed := a.display(a.text())
		a.warning = durationWarning(a.name, a.values[count-1])
		if err := a.normalize(); err != nil {
			return nil, fmt.Errorf("invalid value %q for %s: %w", typed, a.name, err)
		}
		all = append(all, a)
	}
	return all, nil
}

// findAssignable returns an assignment without values, and how many it needs.
func findAssignable(typed string, global bool) (a Assignment, values int, err error) {
	a.global = findGlobalOption(typed)
	for _, name := range optionSpellings(typed) {
		if a.option == nil {
			a.option = conf.FindOption(name)
		}
	}
	switch {
	case global && a.global != nil:
		a.name, a.secret = a.global.name, a.global.secret
		return a, 1, nil
	case global && a.option != nil:
		return a, 0, fmt.Errorf("%s is an option of a master: give the master's name instead of --global", a.option.Name)
	case global:
		return a, 0, fmt.Errorf("%q is not a setting that can be changed at run time%s; those are %s", typed, suggestOption(typed, true), strings.Join(Names(true), ", "))
	case a.global != nil:
		return a, 0, fmt.Errorf("%s is a global setting: give --global instead of a master's name", a.global.name)
	case a.option == nil:
		return a, 0, fmt.Errorf("unknown option %q%s; 'config get MASTER' lists the options", typed, suggestOption(typed, false))
	case a.option.Name == maintenanceOption:
		return a, 0, errors.New("maintenance is not an option: use 'maintenance on' or 'maintenance off'")
	case !a.option.IsSetting():
		return a, 0, fmt.Errorf("%s is not an option: the Sentinels maintain it", typed)
	}
	a.name, a.secret = a.option.Name, a.option.Secret
	return a, a.option.Values, nil
}

// IsOptionName reports whether typed names a global setting or an option of a master.
func IsOptionName(typed string) bool {
	name, _, _ := strings.Cut(typed, "=")
	isOption := slices.ContainsFunc(optionSpellings(name), func(spelling string) bool { return conf.FindOption(spelling) != nil })
	return isOption || findGlobalOption(name) != nil
}

// suggestOption returns " (did you mean ...?)" with the name that is nearest to typed, or "".
//
// Rule: O-111.
func suggestOption(typed string, global bool) string {
	var names []string
	for _, o := range conf.AllOptions() {
		if o.IsSetting() && !global {
			short := strings.TrimSuffix(strings.TrimPrefix(o.Name, ownOptionPrefix), "-milliseconds")
			names = append(names, short, o.Name)
		}
	}
	for _, o := range globalOptions {
		names = append(names, o.name)
	}
	name := strings.ReplaceAll(strings.ToLower(typed), "_", "-")
	nearest := syntax.Nearest(name, names)
	// A name that was shortened or extended, such as down-after-ms, is many edits away.
	related := slices.IndexFunc(names, func(known string) bool {
		return strings.HasPrefix(name, known+"-") || strings.HasPrefix(known, name+"-") || strings.HasSuffix(known, "-"+name)
	})
	if nearest == "" && related >= 0 {
		nearest = names[related]
	}
	if nearest == "" || strings.EqualFold(nearest, typed) {
		return ""
	}
	return fmt.Sprintf(" (did you mean %q?)", nearest)
}

// durationWarning returns the sentences that warn about an implausible duration, or "".
func durationWarning(name, typed string) string {
	warning := conf.DurationWarning(name, typed)
	if warning == "" {
		return ""
	}
	number, err := strconv.Atoi(typed)
	meansSeconds := err == nil && conf.DurationWarning(name, typed+"s") == ""
	if !meansSeconds {
		return warning + "."
	}
	return fmt.Sprintf("%s. A number without a unit is in milliseconds; for %s, write %ds.", warning, plural.Count(number, "second"), number)
}

// normalize validates a's values with the code that the Sentinels use, and converts units.
func (a *Assignment) normalize() (err error) {
	if slices.ContainsFunc(a.values, func(v string) bool { return !conf.ValidText(v) }) {
		return errors.New("it contains a control character")
	}
	if a.option == nil {
		if a.global.parse != nil {
			a.values[0], err = a.global.parse(a.values[0])
		}
		return err
	}
	values := slices.Clone(a.values)
	if least, isDuration := redisDurations[a.name]; isDuration {
		d, err := syntax.Millis(values[0], least, conf.MaxNumber*time.Millisecond)
		if err != nil {
			return err
		}
		values[0] = strconv.FormatInt(d.Milliseconds(), 10)
	}
	scratch := conf.DefaultOptions(1)
	if _, ok := a.option.Set(&scratch, values); !ok {
		return cmp.Or(a.option.Check(values), errors.New("see gosentinel.conf(5) for the accepted values"))
	}
	// Removing an entry from a list leaves nothing to read back.
	switch canonical := string(a.option.Append(nil, &scratch)); {
	case len(values) == 1:
		values[0] = canonical
	case len(strings.Fields(canonical)) == len(values):
		values = strings.Fields(canonical)
	}
	a.values = values
	return nil
}

// Names lists the global settings that can be changed, or the options of a master.
func Names(global bool) (names []string) {
	if global {
		for _, o := range globalOptions {
			names = append(names, o.name)
		}
		return names
	}
	for _, o := range conf.AllOptions() {
		if o.IsSetting() {
			names = append(names, o.Name)
		}
	}
	return names
}
