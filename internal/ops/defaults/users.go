package defaults

import (
	"fmt"
	"slices"
	"strings"
)

// internalUsers are those that the group itself needs.
var internalUsers = []string{"user default", "user local-proxy", "user peer", "user replica", "user sentinel", "user server"}

var aliases = map[string]string{"allcommands": "+@all", "nocommands": "-@all", "allkeys": "~*", "allchannels": "&*"}

// rulesOf returns the rules of a user's line, each in one spelling. Patterns depend on case.
func rulesOf(l line) (rules []string) {
	for _, rule := range l.words[2:] {
		if strings.IndexAny(rule, "~&%") != 0 {
			rule = strings.ToLower(rule)
		}
		if aliases[rule] != "" {
			rule = aliases[rule]
		}
		rules = append(rules, rule)
	}
	return rules
}

func isPermission(rule string) bool { return strings.IndexAny(rule, "+~&") == 0 }

// isRestriction ignores resetpass, because a password is no permission.
func isRestriction(rule string) bool {
	return strings.HasPrefix(rule, "-") || slices.Contains([]string{"reset", "resetkeys", "resetchannels", "resetdbs"}, rule) || strings.HasPrefix(rule, "db=")
}

// allows reports whether rules certainly include a permission. Any removed category may contain a command.
func allows(rules []string, permission string) (isAllowed bool) {
	command, _, _ := strings.Cut(permission, "|")
	kind := permission[0]
	for _, rule := range rules {
		switch {
		case rule == permission, kind == '+' && (rule == command || rule == "+@all"), kind != '+' && rule == permission[:1]+"*":
			isAllowed = true
		case rule == "reset", kind == '~' && rule == "resetkeys", kind == '&' && rule == "resetchannels":
			isAllowed = false
		case kind == '+' && (strings.HasPrefix(rule, "-@") || rule == "-"+permission[1:] || rule == "-"+command[1:]):
			isAllowed = false
		}
	}
	return isAllowed
}

func lacking(rules []string, permissions string) []string {
	return slices.DeleteFunc(strings.Fields(permissions), func(permission string) bool { return allows(rules, permission) })
}

func isOn(rules []string) (on bool) {
	for _, rule := range rules {
		on = rule == "on" || (on && rule != "off" && rule != "reset")
	}
	return on
}

// requiresLogin reports whether a server's lines define all its users, and no enabled user lacks a password.
// A user's line without any password rule gets a generated password.
func requiresLogin(lines []line) bool {
	isOpen := func(l line) bool {
		return l.sets("user") && len(l.words) > 1 && isOn(rulesOf(l)) && slices.Contains(rulesOf(l), "nopass")
	}
	return index(lines, "user default") >= 0 && index(lines, "aclfile") < 0 && !slices.ContainsFunc(lines, isOpen)
}

// isNarrowed reports whether the operator has taken anything from the rules that init wrote.
func isNarrowed(rules, original []string) bool {
	// A user that init disabled has its permissions only because no client can log in with it.
	if isOn(rules) != isOn(original) {
		return true
	}
	isAdded := func(rule string) bool { return isRestriction(rule) && !slices.Contains(original, rule) }
	isLost := func(rule string) bool {
		if rule == "+@all" { // init itself removes a category from it
			return !slices.Contains(rules, rule)
		}
		return isPermission(rule) && !allows(rules, rule)
	}
	return slices.ContainsFunc(rules, isAdded) || slices.ContainsFunc(original, isLost)
}

// originalRules returns a user's rules in the file's edition: the template's, without all later grants.
func (f *file) originalRules(template line, key string) []string {
	rules := rulesOf(template)
	for _, c := range f.changes {
		if c.Key == key && c.Edition > f.edition {
			rules = slices.DeleteFunc(rules, func(rule string) bool { return slices.Contains(strings.Fields(c.Grant), rule) })
		}
	}
	return rules
}

// grant gives a user new permissions, unless the operator has narrowed, moved or deleted it.
func (f *file) grant(c Change) {
	template, isWanted := last(f.template, c.Key)
	if !isWanted || len(lacking(rulesOf(template), c.Grant)) > 0 {
		return
	}
	isDue, isInternal := c.Edition > f.edition, slices.Contains(internalUsers, c.Key)
	all, _ := f.effective()
	user, exists := last(all, c.Key)
	if !exists {
		if isDue && isInternal {
			f.withhold("%s has no line %q, so apply cannot add %s, which this release needs; add that where the user is defined", f.name, c.Key, c.Grant)
		}
		return
	}
	rules := rulesOf(user)
	missing := strings.Join(lacking(rules, c.Grant), " ")
	switch {
	case missing == "":
	case isDue && user.file == f.name && !isNarrowed(rules, f.originalRules(template, c.Key)):
		k := slices.IndexFunc(f.lines, func(l line) bool { return l.number == user.number && l.text == user.text })
		f.lines[k].extend(missing)
		f.supplied = append(f.supplied, Supplied{File: f.name, Key: c.Key, Grant: missing})
	case isInternal || (isDue && isOn(rules)):
		f.withhold("%s: %s lacks %s, which this release needs; apply does not widen a user that you have restricted or moved, so append that to the line", user.place(), c.Key, missing)
	}
}

func (f *file) withhold(format string, args ...any) {
	f.withheld = append(f.withheld, fmt.Sprintf(format, args...))
}
