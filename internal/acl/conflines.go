package acl

import "gosentinel/internal/command"

// ConfLines returns the `user` lines of all users that exist once requirepass and the
// declarations are applied, or nil if Users.Apply would fail.
func (d *Declarations) ConfLines(requirePass string, allChannels bool) []string {
	users := New(command.NewTable(), allChannels)
	if requirePass != "" {
		users.SetRequirePass(requirePass)
	}
	if _, err := users.Apply(d); err != nil {
		return nil
	}
	lines := users.ConfLines()
	for i, line := range lines {
		lines[i] = "user " + line
	}
	return lines
}
