package acl

import (
	"cmp"
	"maps"
)

// Adopt gives the named users and roles the definitions that they have in from, and deletes those that from
// lacks. All users get the password files of from. It returns the users that existed and have
// changed. The sessions of deleted users must be closed.
//
// Rule: K-2.30.
func (us *Users) Adopt(from *Users, names, roles []string) (changed []*User) {
	for _, name := range roles {
		// A role that from lacks grants nothing, in case a user has been given it since.
		us.putRole(cmp.Or(from.roles[name], newRole(name, false)).clone())
		changed = append(changed, us.Holders(name)...)
	}
	for _, name := range names {
		old, next := us.byName[name], from.byName[name]
		switch {
		case next == nil:
			_, _ = us.DelUser([]string{name}) // from always has `default`
		case old == nil:
			us.add(next.clone())
		default:
			*old = *next.clone()
			changed = append(changed, old)
		}
	}
	for _, u := range us.byName { // any order
		u.filePasswords = nil
		for _, name := range u.roleNames {
			if us.roles[name] == nil { // ACL DELROLE has deleted a role that the edit gives to a user
				us.putRole(from.roles[name].clone())
			}
		}
		us.link(u)
	}
	for _, name := range roles {
		if from.roles[name] == nil {
			_, _ = us.DelRole([]string{name}) // it stays while a user has it
		}
	}
	us.fromFile = maps.Clone(from.fromFile)
	us.applyFilePasswords()
	return changed
}
