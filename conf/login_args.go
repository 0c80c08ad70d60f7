package conf

// AuthArgs returns the arguments of AUTH for l, or nil if it has no password.
//
// Rule: C-62, B-113.
func (l Login) AuthArgs() []string {
	switch password := l.Password.Reveal(); {
	case password == "":
		return nil
	case l.User != "":
		return []string{l.User, password}
	default:
		return []string{password}
	}
}

// ServerAuthArgs returns the arguments of AUTH for the servers of the master or cluster that has this name and these
// options, or nil if no AUTH is sent.
//
// Rule: C-62, B-113.
func (s *State) ServerAuthArgs(name string, o *Options) []string {
	password := s.ServerLogin(name, o).Password.Reveal()
	switch {
	case password == "" && o.AuthPass == nil: // an auth-pass that is set but empty is sent
		return nil
	case o.AuthUser != nil:
		return []string{*o.AuthUser, password}
	}
	return []string{password}
}
