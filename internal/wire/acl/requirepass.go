package acl

import (
	"slices"
	"strings"
)

// SetRequirePass gives `default` this one password, or, with "", none at all (nopass). A later
// declaration or ACL file can replace the password with others, but not with nopass.
//
// Rule: C-82.
func (us *Users) SetRequirePass(password string) {
	u := us.byName[DefaultUser]
	u.passwords, u.noPass, us.requirePass = nil, true, ""
	if password != "" {
		us.requirePass = hash([]byte(password))
	}
	us.applyRequirePass()
}

func (us *Users) applyRequirePass() {
	u := us.byName[DefaultUser]
	us.overridesNoPass = u.noPass && us.requirePass != ""
	if us.overridesNoPass {
		u.passwords, u.noPass = []string{us.requirePass}, false
	}
}

// RepeatsRequirePass reports whether a line from Users.Lines says no more than `requirepass password`.
//
// Rule: C-82.
func RepeatsRequirePass(line, password string) bool {
	if password == "" {
		return false
	}
	// Loading a line adds this flag, which has no effect in a Sentinel.
	words := slices.DeleteFunc(strings.Fields(line), func(word string) bool { return word == "sanitize-payload" })
	return strings.Join(words, " ") == "user default on #"+hash([]byte(password))+" ~* &* +@all"
}

// FileWarning describes a probably unintended `default` user after an ACL file was loaded, or returns "".
//
// Rule: C-83.
func (us *Users) FileWarning(path string) string {
	const advice = "; in that file, give the default user a password or write 'user default off'"
	u := us.byName[DefaultUser]
	_, hasPasswordFile := us.fromFile[DefaultUser]
	switch {
	case !u.on || hasPasswordFile:
		return ""
	case us.overridesNoPass:
		return "the ACL file " + path + " gives the default user no password, so 'requirepass' applies, but Redis Sentinel would need no password" + advice
	case us.requirePass != "" && !slices.Contains(u.passwords, us.requirePass):
		return "'requirepass' has no effect: the 'user default' line of the ACL file " + path + " does not have this password"
	case u.noPass && us.implicitDefault:
		return "the ACL file " + path + " has no 'user default' line, so clients need no password" + advice
	}
	return ""
}
