package engine

// Protection says whether a server would refuse a client from another host.
type Protection uint8

// The states of a server's protected mode.
const (
	// ProtectionUnknown makes a remote client wait.
	ProtectionUnknown Protection = iota
	// Unprotected means that the server requires a password, or has protected mode turned off.
	Unprotected
	// Protected means that the server has no password, and accepts only local clients.
	Protected
)

const replyProtected = "-DENIED gosentinel: the server has no password and is in protected mode, so the proxy accepts only local clients. " +
	"Set a password on the servers, or set 'protected-mode no' on them to admit every client on the network.\r\n"

// protection applies the server's protected mode to a client that is about to use c. The server
// cannot do that itself, because every client of a loopback connection looks local to it.
//
// Rule: P-94.
func (s *session) protection(c *conn) Protection {
	// The server has checked the login of a named user. The user default accepts any password if it has none.
	if !s.isRemote || !c.addr.Addr().IsLoopback() || c.pool.identity.user() != "default" {
		return Unprotected
	}
	return s.worker.engine.options.Protection(c.addr)
}
