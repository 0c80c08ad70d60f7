package acl

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gosentinel/internal/wire/command"
)

// Declarations are the `user` and `role` lines of sentinel.conf, checked as they are
// read and applied at the end of the start (Users.Apply). The zero value is
// empty.
type Declarations struct {
	// AllChannels is acl-pubsub-default as it stands when a line is read: a
	// new user may begin with all channels.
	AllChannels bool

	table *command.Table
	names map[string]bool
	users []declaration
	roles map[string][]string // merged rules, by name
}

type declaration struct {
	name  string
	rules []string // merged
}

// Add takes one line: words[0] is `user` or `role`, in any letter case, and words[1] is the name. It checks only
// the rules' syntax, and leaves unknown commands and categories for Apply. The error is the whole text
// of the configuration error.
//
// Rule: C-80.
func (d *Declarations) Add(words []string) error {
	if d.table == nil {
		d.table, d.names, d.roles = command.NewTable(), make(map[string]bool), make(map[string][]string)
	}
	name := words[1]
	if strings.EqualFold(words[0], RoleKeyword) {
		return d.addRole(name, words[2:])
	}
	if d.names[name] {
		return declareError(name, "Duplicate user found. A user can only be defined once in config files")
	}
	merged, err := mergeSelectors(words[2:])
	if err != nil {
		return declareError(name, "Wrong format")
	}
	u := newUser(name, d.AllChannels)
	for i, rule := range merged {
		if err := u.apply(d.table, rule, false); err != nil && err != ErrUnknown {
			// The original names the word at this index of the line, not the
			// rule, and has put the first into lower case.
			word := words[i]
			if i == 0 {
				word = strings.ToLower(word)
			}
			return declareError(word, err.Error())
		}
	}
	d.names[name] = true
	d.users = append(d.users, declaration{name, merged})
	return nil
}

func (d *Declarations) addRole(name string, rules []string) error {
	fail := func(word string, why any) error {
		return fmt.Errorf("Error in role declaration '%s': %v", withoutPassword(word), why)
	}
	if err := checkRoleName(name); err != nil {
		return fail(name, err)
	}
	if _, again := d.roles[name]; again {
		return fail(name, "Duplicate role found. A role can only be defined once in config files")
	}
	merged, err := mergeSelectors(rules)
	if err != nil {
		return fail(name, "Wrong format")
	}
	role := newRole(name, d.AllChannels)
	for _, rule := range merged {
		if err := role.apply(d.table, rule, false); err != nil && err != ErrUnknown {
			return fail(rule, err)
		}
	}
	d.roles[name] = merged
	return nil
}

// MissingRoles returns the roles that users name but no line declares, sorted.
func (d *Declarations) MissingRoles() (missing []string) {
	for _, u := range d.users {
		for _, rule := range u.rules {
			for _, name := range RolesOf(rule) {
				if _, declared := d.roles[name]; !declared {
					missing = append(missing, name)
				}
			}
		}
	}
	slices.Sort(missing)
	return slices.Compact(missing)
}

// Remove drops the declaration of a user or, with RoleKeyword, of a role, so that Add accepts another.
func (d *Declarations) Remove(keyword, name string) {
	if keyword == RoleKeyword {
		delete(d.roles, name)
		return
	}
	delete(d.names, name)
	d.users = slices.DeleteFunc(d.users, func(u declaration) bool { return u.name == name })
}

func declareError(word, why string) error {
	return fmt.Errorf("Error in user declaration '%s': %s", word, why)
}

// Len is the number of users and roles declared.
func (d *Declarations) Len() int { return len(d.users) + len(d.roles) }

// Apply makes the users that the `user` lines of sentinel.conf declare, at the
// end of the start; `default` starts from a reset. The notices are log lines
// at notice level; they come with an error too, which is a *LoadError.
//
// Rule: C-80, C-82.
func (us *Users) Apply(d *Declarations) (notices []string, err error) {
	for _, name := range slices.Sorted(maps.Keys(d.roles)) {
		if err := us.SetRole(name, d.roles[name]); err != nil {
			return nil, &LoadError{[]string{fmt.Sprintf("Error loading ACL role '%s': %v", name, err), criticalText}}
		}
	}
	for _, decl := range d.users {
		if hasBlank(decl.name) {
			return notices, &LoadError{[]string{"Spaces not allowed in ACL usernames", criticalText}}
		}
		u := newUser(decl.name, us.allChannels)
		if decl.name == DefaultUser {
			u.sanitize = true
		}
		for _, rule := range decl.rules {
			if err := cmp.Or(u.applyStored(us.table, rule, us.allChannels), u.checkRoles(us.roles)); err != nil {
				line := fmt.Sprintf("Error loading ACL rule '%s' for the user named '%s': %v", withoutPassword(rule), decl.name, err)
				return notices, &LoadError{[]string{line, criticalText}}
			}
		}
		us.link(u)
		if old := us.byName[decl.name]; old != nil {
			*old = *u
		} else {
			us.add(u)
		}
		if !u.on {
			notices = append(notices, fmt.Sprintf("The user '%s' is disabled (there is no 'on' modifier in the user description). "+
				"Make sure this is not a configuration error.", decl.name))
		}
	}
	us.applyRequirePass()
	return notices, nil
}
