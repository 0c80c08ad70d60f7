package doctor

import (
	"slices"
	"strings"

	"gosentinel/internal/wire/acl"
	"gosentinel/replication"
)

// ServerUsers are the users of a server, by name. They contain no password hashes.
type ServerUsers map[string]ServerUser

// ServerUser is one line of ACL LIST.
type ServerUser struct {
	acl.ServerUser
	Rules []string
}

// ReadServerUsers reads the reply to ACL LIST.
func ReadServerUsers(lines []string) ServerUsers {
	users := ServerUsers{}
	for name, rules := range listedRules(lines) { // in any order: into a map
		user := ServerUser{ServerUser: acl.ReadServerUser(rules)}
		user.Rules = slices.DeleteFunc(rules, func(rule string) bool { return strings.HasPrefix(rule, "#") })
		users[name] = user
	}
	return users
}

// listedRules returns the rules of each user in ACL LIST, including those of its roles.
func listedRules(lines []string) map[string][]string {
	var words [][]string
	for _, line := range lines {
		words = append(words, strings.Fields(line))
	}
	return acl.ServerRules(words)
}

// hasOtherLogin reports whether a client can write with other permissions than those of "default".
func (users ServerUsers) hasOtherLogin() bool {
	for name, user := range users { // in any order: any match gives the same result
		if name != "default" && user.CanLogIn() {
			return true
		}
	}
	return false
}

// ReplaysAsDefaultUser reports whether a restart of i may replay transactions with the permissions
// of the user "default". Redis 6.2, Redis 8.8 and later, and Valkey 9.2 and later do not. Redis 7.0 and
// Valkey 9.1 do, and untested versions before 8.8 and 9.2 count as affected.
func (i *Instance) ReplaysAsDefaultUser() bool {
	version := replication.VersionOf(i.Info)
	switch {
	case i.Info["aof_enabled"] != "1":
		return false
	case version.Valkey:
		return version.Major < 9 || version.Major == 9 && version.Minor < 2
	case version.Major == 8:
		return version.Minor < 8
	}
	return version.Major == 7
}

// Rule: M-14.
func (l *look) aofReplayACL() {
	for _, g := range l.groups {
		for _, i := range l.answering(g) {
			if i.ReplaysAsDefaultUser() {
				l.checkDefaultUser(i)
			}
		}
	}
}

func (l *look) checkDefaultUser(i *Instance) {
	user, listed := i.Users["default"]
	if !listed {
		l.skip(i.Address, "ACL LIST is not permitted")
		return
	}
	if user.Unrestricted() || !i.Users.hasOtherLogin() {
		return
	}
	supervised := i.hasSupervisorUser()
	if supervised && user.CanLogIn() {
		return // the supervisor restricts this user only after the replay
	}
	grant := append([]string{"ACL", "SETUSER", "default", "off"}, user.GrantAll()...)
	fix := steps(l.onInstance(i, grant...), l.aclSave(i))
	switch {
	case supervised:
		fix = note("upgrade gosentinel on the host of " + i.Address + " before this server restarts, or append " +
			strings.Join(user.GrantAll(), " ") + " to the `user default` line of its configuration file")
	case user.CanLogIn():
		fix = steps(note("first move the clients that log in as default to a user of their own; then:"), fix.disabled())
	}
	severity := Error
	if user.AllowsByDefault() {
		severity = Warning // only the commands that its rules deny are affected
	}
	l.find(severity, i.Address, "a restart can lose writes made in transactions and scripts: this server replays them from its append-only file as the user default, and skips each command that this user may not run",
		fix, quote(i.Address, "ACL LIST", "default lacks permissions for keys or commands"), quote(i.Address, "INFO persistence", "aof_enabled 1"))
}
