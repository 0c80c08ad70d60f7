package sentinel

import (
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/sentinel/internal/problems"
)

// SecretReloaded is the input that carries the new content of a password file.
type SecretReloaded struct{ File conf.SecretFile }

func (SecretReloaded) isInput() {}

// secretReloaded switches to the new passwords. It repeats AUTH on the open connections instead of closing them: a
// failed AUTH leaves a connection logged in, so a password that a server does not know yet is reported without making
// that server appear down.
//
// Rule: C-160.
func (c *Core) secretReloaded(in SecretReloaded) {
	var links []*link
	before := map[*link][]string{}
	for _, m := range c.masters {
		m.eachInstance(func(i *instance) {
			if _, seen := before[i.link]; !seen {
				links, before[i.link] = append(links, i.link), c.credentials(i)
			}
		})
	}
	c.globalConf.SecretFiles = c.globalConf.SecretFiles.With(in.File)
	for _, l := range links {
		if l.cmd.state != connClosed && !l.needsAuth && !slices.Equal(before[l], c.credentials(l.users[0])) {
			c.sendAuth(l, &l.cmd, c.credentials(l.users[0]))
		}
	}
}

// retryAuth repeats a rejected AUTH on a connection that still works with the previous password.
// Password files are updated one host at a time, so the other side may accept it by now.
func (c *Core) retryAuth(l *link) {
	isStillUsable := !l.needsAuth && l.cmd.hasReplied
	if l.openProblems.IsActive(problems.Command, "AUTH") && isStillUsable && c.usesPasswordFile(l.users[0]) {
		c.sendAuth(l, &l.cmd, c.credentials(l.users[0]))
	}
}

// sendAuth sends AUTH on cn, marked as secret so that traces mask it.
func (c *Core) sendAuth(l *link, cn *conn, credentials []string) {
	send := c.addPending(cn, pending{kind: sendAuth}, [][]string{append([]string{l.commandName("AUTH")}, credentials...)})
	send.Secret = true
	c.emitNow(send)
}

// usesPasswordFile reports whether the password for i comes from a file. Either side may reload such a file at any
// moment, so a rejected AUTH is worth repeating soon.
func (c *Core) usesPasswordFile(i *instance) bool {
	files := c.globalConf.SecretFiles
	if i.kind != kindPeer {
		return c.authPassFile(i.of) != nil
	}
	usesRequirePass := c.peerPass == conf.Secret{} // without sentinel-pass, peers get this Sentinel's own password
	return files.Find(conf.SentinelPassFile, "") != nil || usesRequirePass && files.Find(conf.RequirePassFile, "") != nil
}

// authPassFile returns the password file of a master or of its cluster, or nil.
func (c *Core) authPassFile(m *master) *conf.SecretFile {
	return c.globalConf.SecretFiles.Find(conf.AuthPassFile, m.configuredName())
}

// configuredName returns the name under which the configuration has m's options. For a shard, that is its cluster's
// name.
func (m *master) configuredName() string {
	if m.shard == nil {
		return m.name
	}
	cluster, _, _ := strings.Cut(m.name, "/")
	return cluster
}

// PeerLogin returns the credentials with which this Sentinel logs in to its peers, including reloaded password files. The
// daemon also uses them for its own connections to peers.
func (c *Core) PeerLogin() conf.Login {
	now := conf.State{RequirePass: c.globalConf.RequirePass, SentinelUser: c.peerUser, SentinelPass: c.peerPass, SecretFiles: c.globalConf.SecretFiles}
	return now.PeerLogin()
}
