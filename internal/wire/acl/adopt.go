package acl

import "maps"

// Adopt gives the named users the definitions that they have in from, and deletes those that from
// lacks. All users get the password files of from. It returns the users that existed and have
// changed. The sessions of deleted users must be closed.
//
// Rule: K-2.30.
func (us *Users) Adopt(from *Users, names []string) (changed []*User) {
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
	}
	us.fromFile = maps.Clone(from.fromFile)
	us.applyFilePasswords()
	return changed
}
