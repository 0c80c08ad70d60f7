package acl

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"

	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
)

// DefaultUser is the name of the user of connections that did not log in.
const DefaultUser = "default"

// Users is the set of all users. The user `default` always exists.
type Users struct {
	table       *command.Table
	allChannels bool
	byName      map[string]*User
	names       []string // sorted by bytes
	roles       map[string]*User

	fromFile map[string][]string // hashes from password files, by user name

	requirePass     string // the hash of requirepass, or ""
	overridesNoPass bool   // requirepass has replaced nopass

	implicitDefault bool // the last ACL file had no line for `default`
}

// New makes a set that holds the fresh user `default` (on, nopass, everything
// allowed). Rules name the commands of table by their original names, DryRun
// by their current ones. allChannels is `acl-pubsub-default allchannels`: what
// users and selectors made later may do with channels when their rules say
// nothing.
func New(table *command.Table, allChannels bool) *Users {
	us := &Users{table: table, allChannels: allChannels, byName: make(map[string]*User), roles: make(map[string]*User)}
	us.add(newDefault(table))
	return us
}

func (us *Users) add(u *User) {
	us.byName[u.name] = u
	at, _ := slices.BinarySearch(us.names, u.name)
	us.names = slices.Insert(us.names, at, u.name)
}

// User gives the user of that exact name, or nil. The pointer stays the
// identity of the user until it is deleted or replaced by Load; SetUser
// changes what it points to. That of `default` stays for ever.
func (us *Users) User(name string) *User { return us.byName[name] }

// Names lists all users by bytes. The slice is the caller's.
func (us *Users) Names() []string { return slices.Clone(us.names) }

// Snapshot returns all roles and then all users, each sorted by name. Later changes
// do not show in their descriptions.
func (us *Users) Snapshot() []User {
	list := make([]User, 0, len(us.roles)+len(us.names))
	for _, name := range us.RoleNames() {
		list = append(list, *us.roles[name])
	}
	for _, name := range us.names {
		list = append(list, *us.byName[name]) // a change replaces what it points to as a whole (SetUser)
	}
	return list
}

func (u *User) keyword() string {
	if u.isRole {
		return RoleKeyword
	}
	return UserKeyword
}

// Line is the line of the user in ACL LIST and in an ACL file.
//
// Rule: C-98.
func (u *User) Line() string { return u.keyword() + " " + u.name + " " + u.Description() }

// Lines gives the Line of each role and user, in the order of Snapshot: the
// reply to ACL LIST and, each ended by a line feed, an ACL file.
//
// Rule: C-98, K-6.4.
func (us *Users) Lines() (lines []string) {
	for _, u := range us.Snapshot() {
		lines = append(lines, u.Line())
	}
	return lines
}

// ConfLines returns Lines as sentinel.conf holds them. It quotes a word that would otherwise be
// read back differently, which Redis Sentinel does not.
//
// Rule: C-98, R-3.
func (us *Users) ConfLines() (lines []string) {
	for _, u := range us.Snapshot() {
		line := resp.AppendWord([]byte(u.keyword()+" "), u.name)
		for word := range strings.SplitSeq(u.Description(), " ") {
			line = resp.AppendWord(append(line, ' '), word)
		}
		lines = append(lines, string(line))
	}
	return lines
}

// Change is what a successful SetUser did. The sessions of a user that is not
// new for which User.MayListen is now false must be closed.
type Change struct {
	User    *User
	Created bool
}

// SetUser applies rules, in order, to a user, which is created if missing; on
// an error, a *RuleError, *UnmatchedError or ErrUserName, nothing has changed.
//
// Rule: K-6.4.
func (us *Users) SetUser(name string, rules []string) (Change, error) {
	if hasBlank(name) {
		return Change{}, ErrUserName
	}
	merged, err := mergeSelectors(rules)
	if err != nil {
		return Change{}, err
	}
	if err := us.checkFilePasswords(name, merged); err != nil {
		return Change{}, err
	}
	defer us.applyFilePasswords()
	old := us.byName[name]
	next := newUser(name, us.allChannels)
	if old != nil {
		next = old.clone()
	}
	if err := us.applyAll(next, merged); err != nil {
		return Change{}, err
	}
	us.link(next)
	if old == nil {
		us.add(next)
		return Change{User: next, Created: true}, nil
	}
	*old = *next
	return Change{User: old}, nil
}

// DelUser deletes the users that exist and gives them; their sessions must be
// closed. ErrDeleteDefault, and nothing is deleted, if `default` is named.
//
// Rule: K-6.4.
func (us *Users) DelUser(names []string) ([]*User, error) {
	if slices.Contains(names, DefaultUser) {
		return nil, ErrDeleteDefault
	}
	var deleted []*User
	for _, name := range names {
		if u := us.byName[name]; u != nil {
			deleted = append(deleted, u)
			delete(us.byName, name)
		}
	}
	us.names = slices.DeleteFunc(us.names, func(name string) bool { return us.byName[name] == nil })
	return deleted, nil
}

// Authenticate gives the user whose name and password these are; nil if the
// name is unknown, the user off or the password wrong. The time tells neither
// which, nor how much of a password is right.
//
// Rule: K-6.2.
func (us *Users) Authenticate(name, password []byte) *User {
	sum := hash(password)
	u := us.byName[string(name)]
	if u == nil || !u.acceptsHash(sum) || !u.on {
		return nil
	}
	return u
}

// DryRun answers ACL DRYRUN: the text of the refusal, a bulk string, or "" if
// the user may run the request. The error's text lacks `ERR `.
//
// Rule: K-6.4, K-9.
func (us *Users) DryRun(name string, args [][]byte) (denied string, err error) {
	u := us.byName[name]
	if u == nil {
		return "", fmt.Errorf("User '%s' not found", name)
	}
	c, err := us.table.Lookup(args)
	switch {
	case errors.Is(err, command.ErrArity):
		return "", errors.New(strings.TrimPrefix(command.ArityText(c), "ERR "))
	case err != nil:
		//lint:ignore ST1005 clients see this text as it stands
		return "", fmt.Errorf("Command '%s' not found", args[0])
	}
	switch why, arg := u.Check(c, args); why {
	case ReasonNone:
		return "", nil
	case ReasonChannel:
		return fmt.Sprintf("User %s has no permissions to access the '%s' channel", name, args[arg]), nil
	}
	return fmt.Sprintf("User %s has no permissions to run the '%s' command", name, u.Missing(c, args).FullName), nil
}

// replace makes users and roles all there are; a fresh `default` is added if it is
// missing. The *User of `default` stays.
func (us *Users) replace(users []*User, roles map[string]*User) {
	us.roles = roles
	old := us.byName[DefaultUser]
	*old = *newDefault(us.table)
	us.byName = map[string]*User{DefaultUser: old}
	us.names = []string{DefaultUser}
	for _, u := range users {
		us.link(u)
		if u.name == DefaultUser {
			*old = *u
			continue
		}
		us.byName[u.name] = u
		us.names = append(us.names, u.name)
	}
	sort.Strings(us.names)
	us.applyRequirePass()
	us.applyFilePasswords()
}
