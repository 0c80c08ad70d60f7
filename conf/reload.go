package conf

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Reload is what an edit of the config file changes in a running Sentinel. As at a restart, an
// edited line replaces a run-time value, and all other run-time values stay.
//
// Rule: K-2.30.
type Reload struct {
	// Config has the new file's users and password files. Its Values and State.Main are for Rewrite.
	Config *Config
	// Users and Roles are the ACL users and roles whose rules were added, changed or removed.
	Users, Roles []string

	edited layer // the new values of the other settings
}

// NewReload compares a freshly loaded configuration with the one in use. It fails if the edit needs a restart.
func NewReload(running, next *Config) (*Reload, error) {
	if running.State.StateFile == "" {
		return nil, errors.New("a reload needs 'sentinel state-config-file', because this Sentinel rewrites its config file")
	}
	name := firstDifference(ClassifyLines(running.lines).Startup, ClassifyLines(next.lines).Startup)
	if name != "" {
		return nil, fmt.Errorf("the edit of '%s' needs a restart", name)
	}
	old, now := running.Values.sources(), *next.Values.sources()
	now.file = maps.Clone(now.file)
	config := *next
	config.Values = Values{vals: running.Values.vals, origins: &now}
	r := &Reload{Config: &config, edited: layer{}}
	all := maps.Clone(old.file)
	maps.Copy(all, now.file)
	for _, k := range all.keys() {
		before, wasSet := old.file[k]
		value, isSet := now.file[k]
		_, isOverridden := now.args[k]
		switch {
		case before == value && wasSet == isSet:
		case k.name == keyAddress:
			now.file[k] = before // the next start must still see this edit
		case isOverridden:
		case k == roleKey(k.owner):
			r.Roles = append(r.Roles, k.owner)
		case k.kind == ofUser:
			r.Users = append(r.Users, k.owner)
		default:
			r.edited[k] = value
		}
	}
	return r, nil
}

// firstDifference returns the name of a line that differs, or "". Its values may be secret.
func firstDifference(before, after []string) string {
	k := 0
	for k < min(len(before), len(after)) && before[k] == after[k] {
		k++
	}
	name := ""
	switch {
	case k < len(after) && (k == len(before) || !slices.Contains(before[k:], after[k])):
		name, _ = directiveOf(after[k])
	case k < len(before):
		name, _ = directiveOf(before[k])
	}
	return name
}

// Undo returns the reload that restores the values of the given state.
func (r *Reload) Undo(before State) *Reload {
	undo, values := &Reload{edited: layer{}}, effective(&before, nil)
	for k := range r.edited { // order does not matter
		undo.edited[k] = values[k]
	}
	return undo
}

// Commands returns the SENTINEL SET and SENTINEL CONFIG SET commands that a Sentinel in this state
// still needs. Defaults come first, because the old value of one option can exclude another.
func (r *Reload) Commands(state State) [][]string {
	values := effective(&state, nil)
	isMonitored := map[settingKey]bool{}
	state.eachSubject(func(subject settingKey, _ Scope, _ *Options) { isMonitored[subject] = true })
	var globals []string
	var resets, others [][]string
	for _, k := range r.edited.keys() {
		value := r.edited[k]
		switch {
		case value == values[k]:
		case k.kind == ofGlobal:
			globals = append(globals, setWords(k, value)...)
		case !isMonitored[k.with("")]: // it was removed at run time
		case value == "":
			resets = append(resets, append([]string{"SENTINEL", "SET", k.owner}, setWords(k, value)...))
		default:
			others = append(others, append([]string{"SENTINEL", "SET", k.owner}, setWords(k, value)...))
		}
	}
	if globals != nil {
		// One command, because the two settings for host names are only valid together.
		resets = slices.Insert(resets, 0, append([]string{"SENTINEL", "CONFIG", "SET"}, globals...))
	}
	return append(resets, others...)
}

// setWords returns the name and the arguments that give a setting the value of a layer.
func setWords(k settingKey, value string) []string {
	words, _ := splitWords(spelled(k, value)) // the words were quoted by this package
	switch {
	case len(words) > 0:
	case k.entry == "":
		words = []string{""}
	default:
		words = []string{k.entry, k.entry} // a command that is renamed to itself
		if list, isList := k.option().field.(pairs); isList {
			words[1] = list.off
		}
	}
	return append([]string{k.name}, words...)
}
