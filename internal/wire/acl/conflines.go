package acl

import "gosentinel/internal/wire/command"

// ConfLines returns the lines of all roles and users that exist once requirepass and the
// declarations are applied, or nil if Users.Apply would fail. fromFile are the users whose
// passwords come from a file.
func (d *Declarations) ConfLines(requirePass string, allChannels bool, fromFile []string) []string {
	users := New(command.NewTable(), allChannels)
	if requirePass != "" {
		users.SetRequirePass(requirePass)
	}
	if _, err := users.Apply(d); err != nil {
		return nil
	}
	for _, name := range fromFile {
		users.SetFilePasswords(name, nil)
	}
	return users.ConfLines()
}
