package acl

import "strings"

// Redis 7.0 and Valkey 9.1 replay the transactions and script writes in an append-only file with
// the permissions of the user "default", even if it is disabled. They skip each denied command and
// start anyway. Channel permissions do not matter, because the file contains no PUBLISH.

// ServerUser summarizes the rules of a user on a Redis or Valkey server. User cannot represent them,
// because it knows only a Sentinel's commands.
type ServerUser struct {
	enabled       bool
	hasCredential bool // a password, or nopass
	noPass        bool
	allKeys       bool
	allCommands   bool
	exceptions    bool // a rule after +@all denies a command or a category
	someDatabases bool
}

// ReadServerUser reads the rules that follow the name in a "user" line or in ACL LIST.
func ReadServerUser(rules []string) ServerUser {
	var u ServerUser
	inSelector := false
	for _, rule := range rules {
		// A selector can only add permissions, so ignoring it never hides a restriction.
		if inSelector || strings.HasPrefix(rule, "(") {
			inSelector = !strings.HasSuffix(rule, ")")
			continue
		}
		u.apply(strings.ToLower(rule))
	}
	return u
}

func (u *ServerUser) apply(rule string) {
	switch {
	case rule == "reset":
		*u = ServerUser{}
	case rule == "on", rule == "off":
		u.enabled = rule == "on"
	case rule == "nopass", strings.HasPrefix(rule, ">"), strings.HasPrefix(rule, "#"):
		u.hasCredential = true
		u.noPass = rule == "nopass"
	case rule == "resetpass":
		u.hasCredential = false
	case rule == "~*", rule == "allkeys", rule == "%rw~*":
		u.allKeys = true
	case rule == "resetkeys":
		u.allKeys = false
	case rule == "+@all", rule == "allcommands":
		u.allCommands = true
		u.exceptions = false
	case rule == "-@all", rule == "nocommands":
		u.allCommands = false
	case strings.HasPrefix(rule, "-"):
		u.exceptions = true
	case rule == "alldbs":
		u.someDatabases = false
	case rule == "resetdbs", strings.HasPrefix(rule, "db="):
		u.someDatabases = true
	}
}

// CanLogIn reports whether a client can authenticate as the user.
func (u ServerUser) CanLogIn() bool { return u.enabled && u.hasCredential }

// NeedsNoPassword reports whether any client can authenticate as the user.
func (u ServerUser) NeedsNoPassword() bool { return u.CanLogIn() && u.noPass }

// Unrestricted reports whether the user may run every command on every key.
func (u ServerUser) Unrestricted() bool { return u.AllowsByDefault() && !u.exceptions }

// AllowsByDefault reports whether the user may access all data, with all commands but those that its rules name.
func (u ServerUser) AllowsByDefault() bool { return u.allKeys && u.allCommands && !u.someDatabases }

// GrantAll returns the rules that make the user unrestricted.
func (u ServerUser) GrantAll() []string {
	rules := []string{"~*", "&*", "+@all"}
	if u.someDatabases {
		rules = append(rules, "alldbs") // only a server that has database rules accepts this one
	}
	return rules
}
