package acl

//lint:file-ignore ST1005 clients see these texts as they stand

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A role is a named set of selectors, as in Valkey 9.2. It is stored as a User that cannot log in.

// The first words of the lines that declare users and roles.
const (
	UserKeyword = "user"
	RoleKeyword = "role"
)

// ErrNoSuchRole is why a `role=` rule is not accepted.
var ErrNoSuchRole = errors.New("The specified ACL role does not exist")

func newRole(name string, allChannels bool) *User {
	role := newUser(name, allChannels)
	role.isRole = true
	return role
}

func checkRoleName(name string) error {
	switch {
	case name == "":
		return errors.New("Role names can't be empty")
	case strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' }):
		return errors.New("Role names can only contain printable ASCII characters")
	case strings.Contains(name, ","):
		return errors.New("Role names can't contain commas")
	case strings.ContainsAny(name, `"'\`):
		return errors.New("Role names can't contain quotes or backslashes")
	}
	return nil
}

// RolesOf returns the names in a `role=` rule, and nil for any other rule.
func RolesOf(rule string) []string {
	keyword, list, found := strings.Cut(rule, "=")
	if !found || !strings.EqualFold(keyword, RoleKeyword) {
		return nil
	}
	return strings.Split(list, ",")
}

// setRoles replaces the user's roles. Users.link then makes them count.
func (u *User) setRoles(names []string) error {
	if len(names) > MaxRules {
		return ErrTooMany
	}
	if slices.Contains(names, "") {
		return ErrSyntax
	}
	u.roleNames = nil
	for _, name := range names {
		if !slices.Contains(u.roleNames, name) {
			u.roleNames = append(u.roleNames, name)
		}
	}
	return nil
}

// checkRoles returns ErrNoSuchRole if u names a role that is not among roles.
func (u *User) checkRoles(roles map[string]*User) error {
	if slices.ContainsFunc(u.roleNames, func(name string) bool { return roles[name] == nil }) {
		return ErrNoSuchRole
	}
	return nil
}

// link points u to its roles, which must exist. A role is changed in place, so its users see every edit.
func (us *Users) link(u *User) {
	u.roles = nil
	for _, name := range u.roleNames {
		u.roles = append(u.roles, us.roles[name])
	}
}

// RoleNames lists all roles by bytes.
func (us *Users) RoleNames() []string { return slices.Sorted(maps.Keys(us.roles)) }

// Role returns the role of that exact name, or nil.
func (us *Users) Role(name string) *User { return us.roles[name] }

// Holders returns the users that have a role, in the order of Names.
func (us *Users) Holders(role string) (holders []*User) {
	for _, name := range us.names {
		if u := us.byName[name]; slices.Contains(u.roleNames, role) {
			holders = append(holders, u)
		}
	}
	return holders
}

// SetRole applies rules, in order, to a role, which is created if missing. After an error nothing has
// changed. Otherwise the sessions of its Holders for which User.MayListen is now false must be closed.
//
// Rule: K-6.4a.
func (us *Users) SetRole(name string, rules []string) error {
	if err := checkRoleName(name); err != nil {
		return err
	}
	merged, err := mergeSelectors(rules)
	if unmatched, ok := errors.AsType[*UnmatchedError](err); ok {
		return fmt.Errorf("Unmatched parenthesis in selector definition starting at '%s'.", unmatched.Rule)
	}
	next := newRole(name, us.allChannels)
	if old := us.roles[name]; old != nil {
		next = old.clone()
	}
	for _, rule := range merged {
		if err := next.apply(us.table, rule, us.allChannels); err != nil {
			return fmt.Errorf("Error in ACL SETROLE modifier '%s': %w", rule, err)
		}
	}
	us.putRole(next)
	return nil
}

func (us *Users) putRole(role *User) {
	if old := us.roles[role.name]; old != nil {
		*old = *role
		return
	}
	us.roles[role.name] = role
}

// DelRole deletes the roles that exist and counts them. It deletes none if a user has one of them.
//
// Rule: K-6.4a.
func (us *Users) DelRole(names []string) (deleted int, err error) {
	for _, name := range names {
		if us.roles[name] != nil && len(us.Holders(name)) > 0 {
			return 0, fmt.Errorf("Role '%s' is assigned to one or more users. Remove it from them first.", name)
		}
	}
	before := len(us.roles)
	for _, name := range names {
		delete(us.roles, name)
	}
	return before - len(us.roles), nil
}

// Digest is the reply to ACL DIGEST: the XOR of the SHA-256 hashes of all Lines, in hex.
//
// Rule: K-6.4a.
func (us *Users) Digest() string {
	digest := make([]byte, sha256.Size)
	for _, line := range us.Lines() {
		sum := sha256.Sum256([]byte(line))
		subtle.XORBytes(digest, digest, sum[:])
	}
	return hex.EncodeToString(digest)
}

// ServerRules returns the rules of each user of a server, given the words of its configuration lines
// or of ACL LIST. A user's roles are replaced by selectors that grant the same.
func ServerRules(lines [][]string) map[string][]string {
	users, roles := map[string][]string{}, map[string][]string{}
	for _, words := range lines {
		switch {
		case len(words) < 2:
		case strings.EqualFold(words[0], UserKeyword):
			users[words[1]] = words[2:]
		case strings.EqualFold(words[0], RoleKeyword):
			roles[words[1]] = words[2:]
		}
	}
	for name, rules := range users { // in any order: each entry changes only itself
		var held []string
		for _, rule := range rules {
			if list := RolesOf(rule); list != nil || strings.EqualFold(rule, "resetroles") || strings.EqualFold(rule, "reset") {
				held = list
			}
		}
		rules = slices.DeleteFunc(slices.Clone(rules), func(rule string) bool { return RolesOf(rule) != nil })
		for _, role := range held {
			for _, selector := range splitSelectors(roles[role]) {
				rules = append(rules, "("+strings.Join(selector, " ")+")")
			}
		}
		users[name] = rules
	}
	return users
}
