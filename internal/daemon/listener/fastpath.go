package listener

import "gosentinel/internal/wire/command"

// fastPathCommands marks, at their IDs, those that may be answered where they are
// read, without the loop.
func (s *Server) fastPathCommands() (list [command.MaxCommands]bool) {
	for _, cmd := range s.o.Table.All() {
		of := cmd.Canonical()
		list[cmd.ID] = of == s.cmds.ping || of == s.cmds.view || s.o.Backend.CanLook(of)
	}
	return list
}

// fastPath answers a request on the spot if it is PING, a question to the View or
// one that a look at the core answers, and nothing keeps it from being answered.
func (c *client) fastPath(args [][]byte) bool {
	cmd, err := c.lookup(args)
	if err != nil || !c.s.fastPath[cmd.ID] || c.seesExternalAddresses() {
		return false
	}
	if !c.mayTalk() || c.tracking.caching || c.subs.count() > 0 || len(c.requests) > 0 || c.owesReplies() || c.s.pause.active() || c.stale() || !c.allowed(cmd, args) {
		return false
	}
	switch cmd.Canonical() {
	case c.s.cmds.ping:
		if len(args) > 2 {
			return false
		}
		c.pong(args)
	case c.s.cmds.view:
		c.viewReply(args[2])
	default:
		if c.muted || c.skip > 0 || !c.look(cmd, args) {
			return false
		}
	}
	c.ran(cmd)
	return true
}

// look answers by a look at the core; false if the loop has to answer.
func (c *client) look(cmd *command.Command, args [][]byte) bool {
	from, ok := len(c.reply), false
	if cmd == c.s.cmds.info {
		ok = c.lookInfo(args)
	} else {
		c.reply, ok = c.s.o.Backend.Look(c.reply, cmd.Canonical(), args, c.info.proto)
	}
	if ok && c.reply[from] == '-' {
		c.s.stats.errors.Add(1)
	}
	return ok
}
