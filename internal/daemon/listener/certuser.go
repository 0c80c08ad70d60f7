package listener

import (
	"crypto/tls"
	"strconv"
	"time"

	"gosentinel/internal/wire/acl"
)

// reasonTLSCert is the ACL LOG reason for a certificate that names no enabled user.
const reasonTLSCert acl.Reason = "tls-cert"

// authenticateByCertificate logs the client in as the first enabled user that
// its verified certificate names. If there is none, the client stays the
// default user and can still send AUTH.
//
// Rule: R-6.
func (c *client) authenticateByCertificate(conn *tls.Conn) {
	if c.s.o.CertificateUsers == nil {
		return
	}
	chains := conn.ConnectionState().VerifiedChains
	if len(chains) == 0 {
		return
	}
	names := c.s.o.CertificateUsers(chains[0][0])
	if len(names) == 0 {
		c.s.verbose(func() string {
			return "TLS: The certificate of " + c.addr + " does not have the field selected by tls-auth-clients-user"
		})
		return
	}
	for _, name := range names {
		if c.becomeEnabledUser(name) {
			c.s.verbose(func() string { return "TLS: Auto-authenticated client " + c.addr + " as " + strconv.Quote(name) })
			return
		}
	}
	c.s.stats.deniedCert.Add(1)
	line := c.logLine()
	c.s.usersMu.Lock()
	defer c.s.usersMu.Unlock()
	c.s.aclLog.Add(time.Now().UnixMilli(), reasonTLSCert, "", names[len(names)-1], line)
}

// becomeEnabledUser holds usersMu throughout, so that ACL DELUSER either finds this client or precedes the lookup.
func (c *client) becomeEnabledUser(name string) bool {
	c.s.usersMu.RLock()
	defer c.s.usersMu.RUnlock()
	user := c.s.o.Users.User(name)
	if user == nil || !user.Enabled() {
		return false
	}
	c.user.Store(loginOf(user))
	c.authenticated.Store(true)
	return true
}
