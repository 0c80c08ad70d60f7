package listener

import (
	"strings"

	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
)

// Reloader applies an edit of the config file. Any goroutine calls it, and it may wait for the loop.
type Reloader interface {
	// Check returns why Reload would refuse the files as they are now.
	Check() error
	// Reload calls adoptUsers to give the named users and roles the definitions that they have in from.
	Reload(adoptUsers func(from *acl.Users, names, roles []string)) error
}

// reloadCommand answers SENTINEL RELOAD.
//
// Rule: K-2.30.
func reloadCommand(c *client, _ *command.Command, args [][]byte) {
	var err error
	switch {
	case c.s.o.Reloader == nil:
		c.say(resp.Err("ERR reloading is not available"))
		return
	case len(args) == 2:
		err = c.s.o.Reloader.Reload(c.adoptUsers)
	case len(args) == 3 && strings.EqualFold(string(args[2]), "check"):
		err = c.s.o.Reloader.Check()
	default:
		c.say(resp.Err("ERR syntax error"))
		return
	}
	if err != nil {
		c.say(resp.Err("ERR Cannot reload the config file: " + strings.Join(strings.Fields(err.Error()), " ")))
		return
	}
	c.say(resp.OK)
}

// adoptUsers ends the same sessions as ACL SETUSER and ACL DELUSER would.
func (c *client) adoptUsers(from *acl.Users, names, roles []string) {
	c.s.usersMu.Lock()
	changed := c.s.o.Users.Adopt(from, names, roles)
	c.s.usersChanged()
	ended := c.s.orphans()
	for _, u := range changed {
		ended = append(ended, c.s.listeningBeyond(u)...)
	}
	c.s.usersMu.Unlock()
	for _, other := range ended {
		c.end(other)
	}
}
