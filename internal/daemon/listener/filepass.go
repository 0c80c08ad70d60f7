package listener

// SetFilePasswords replaces the passwords that a file provides for a user. Clients that are
// logged in stay connected.
//
// Rule: C-160.
func (s *Server) SetFilePasswords(user string, passwords []string) {
	s.usersMu.Lock()
	defer s.usersMu.Unlock()
	s.o.Users.SetFilePasswords(user, passwords)
	s.usersChanged()
}
