package sentinel

// Access is the input that says whether clients must authenticate to this Sentinel. The ACL users
// decide that, and the core does not have them. Until the first such input, it goes by requirepass.
type Access struct{ LoginRequired bool }

func (Access) isInput() {}

// acceptsAnonymous reports whether a client can send commands without a password.
//
// Rule: G-9.
func (c *Core) acceptsAnonymous() bool {
	if c.accessKnown {
		return !c.access.LoginRequired
	}
	return c.general.DefaultPassword() == ""
}
