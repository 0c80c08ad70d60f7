package acl

import (
	"cmp"
	"strings"

	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
)

// mergeSelectors joins the rules of each selector, from the one that begins
// with `(` to the next that ends with `)`, into one. A selector that begins
// inside another takes its place, as in the original: what it grants is less
// than was written, never more.
//
// Rule: K-6.4.
func mergeSelectors(rules []string) ([]string, error) {
	var merged []string
	open := -1 // where the selector begun last begins
	for i, rule := range rules {
		switch {
		case strings.HasPrefix(rule, "(") && !strings.HasSuffix(rule, ")"):
			open = i
		case open < 0:
			merged = append(merged, rule)
		case strings.HasSuffix(rule, ")"):
			merged = append(merged, strings.Join(rules[open:i+1], " "))
			open = -1
		}
	}
	if open >= 0 {
		return nil, &UnmatchedError{rules[open]}
	}
	return merged, nil
}

// applyAll applies merged rules to u, up to the first bad one.
func (us *Users) applyAll(u *User, merged []string) error {
	for _, rule := range merged {
		if err := cmp.Or(u.apply(us.table, rule, us.allChannels), u.checkRoles(us.roles)); err != nil {
			return &RuleError{Rule: rule, Reason: err}
		}
	}
	return nil
}

// applyStored applies one rule of a file. Redis 6.2 accepts and writes
// `+command|name` for any name. Such a rule allows nothing here, and is kept.
//
// Rule: C-133.
func (u *User) applyStored(table *command.Table, rule string, allChannels bool) error {
	if what, allow := strings.CutPrefix(rule, "+"); allow && isUnknownSubcommand(table, what) {
		return u.root.remember(what, true)
	}
	return u.apply(table, rule, allChannels)
}

// IsUnknownSubcommand reports whether name has the form `command|subcommand`, where
// the command has subcommands but not this one.
func IsUnknownSubcommand(name string) bool { return isUnknownSubcommand(command.NewTable(), name) }

func isUnknownSubcommand(table *command.Table, name string) bool {
	parent, sub, _ := strings.Cut(name, "|")
	c := table.Original(parent)
	return c != nil && len(c.Subcommands) > 0 && sub != "" && !hasBlank(sub) && !strings.Contains(sub, "|") && table.Original(name) == nil
}

// apply applies one rule. allChannels is acl-pubsub-default.
func (u *User) apply(table *command.Table, rule string, allChannels bool) error {
	switch {
	case rule == "":
		return nil
	case strings.EqualFold(rule, "clearselectors"):
		u.selectors = nil
		return nil
	case rule[0] == '(':
		return u.addSelector(table, rule, allChannels)
	case u.isRole:
		return u.root.apply(table, rule)
	case RolesOf(rule) != nil:
		return u.setRoles(RolesOf(rule))
	}
	switch strings.ToLower(rule) {
	case "on":
		u.on = true
		return nil
	case "off":
		u.on = false
		return nil
	case "nopass":
		u.noPass, u.passwords = true, nil
		return nil
	case "resetpass":
		u.noPass, u.passwords = false, nil
		return nil
	case "sanitize-payload":
		u.sanitize, u.skipSanitize = true, false
		return nil
	case "skip-sanitize-payload":
		u.sanitize, u.skipSanitize = false, true
		return nil
	case "resetroles":
		return u.setRoles(nil)
	case "reset":
		*u = *newUser(u.name, allChannels)
		u.sanitize = true
		return nil
	}
	switch rule[0] {
	case '>', '<', '#', '!':
		return u.applyPassword(rule[0], rule[1:])
	}
	return u.root.apply(table, rule)
}

// addSelector adds the selector `(rules)`. What could not be read back from
// the text of the selector is a syntax error.
func (u *User) addSelector(table *command.Table, rule string, allChannels bool) error {
	words, ok := resp.AppendWords(nil, rule[1:len(rule)-1])
	if !ok {
		return ErrSyntax
	}
	s := selector{allChannels: allChannels}
	for _, word := range words {
		if strings.ContainsAny(word, `"'`) || strings.HasSuffix(word, ")") {
			return ErrSyntax
		}
		if err := s.apply(table, word); err != nil {
			return err
		}
	}
	if len(u.selectors) == MaxRules {
		return ErrTooMany
	}
	u.selectors = append(u.selectors, s)
	return nil
}
