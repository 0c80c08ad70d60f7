package listener

import (
	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
)

// The subcommands of ACL that Valkey 9.2 has added.
//
// Rule: K-6.4a.

func aclRoles(c *client, _ *command.Command, _ [][]byte) {
	c.s.usersMu.RLock()
	v := strs(c.s.o.Users.RoleNames())
	c.s.usersMu.RUnlock()
	c.say(v)
}

func aclDigest(c *client, _ *command.Command, _ [][]byte) {
	c.s.usersMu.RLock()
	digest := c.s.o.Users.Digest()
	c.s.usersMu.RUnlock()
	c.say(resp.Str(digest))
}

func aclGetRole(c *client, _ *command.Command, args [][]byte) {
	var reply resp.Value
	c.s.usersMu.RLock()
	if role := c.s.o.Users.Role(string(args[2])); role != nil {
		var holders []string
		for _, user := range c.s.o.Users.Holders(role.Name()) {
			holders = append(holders, user.Name())
		}
		reply = resp.Pairs(append(permissionFields(role.Info()), resp.Str("users"), strs(holders))...)
	}
	c.s.usersMu.RUnlock()
	c.say(reply)
}

func aclSetRole(c *client, _ *command.Command, args [][]byte) {
	name := string(args[2])
	var barred []*client
	c.s.usersMu.Lock()
	err := c.s.o.Users.SetRole(name, argTexts(args[3:]))
	if err == nil {
		c.s.usersChanged()
		for _, user := range c.s.o.Users.Holders(name) {
			barred = append(barred, c.s.listeningBeyond(user)...)
		}
	}
	c.s.usersMu.Unlock()
	if err != nil {
		c.say(resp.Err("ERR " + err.Error()))
		return
	}
	for _, other := range barred {
		c.end(other)
	}
	c.sayWhenSaved(resp.OK)
}

func aclDelRole(c *client, _ *command.Command, args [][]byte) {
	c.s.usersMu.Lock()
	deleted, err := c.s.o.Users.DelRole(argTexts(args[2:]))
	c.s.usersMu.Unlock()
	if err != nil {
		c.say(resp.Err("ERR " + err.Error()))
		return
	}
	c.sayWhenSaved(resp.Int(int64(deleted)))
}
