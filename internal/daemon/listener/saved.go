package listener

import (
	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
)

// sayWhenSaved replies to a command that has changed users. With Options.SaveUsers, the
// reply waits until the change is on disk, and is an error if it could not be saved.
//
// Rule: R-23.
func (c *client) sayWhenSaved(reply resp.Value) {
	if !c.s.o.SaveUsers {
		c.say(reply)
		return
	}
	flush := c.s.o.Table.Must("sentinel|flushconfig")
	c.toLoop(flush, [][]byte{[]byte("SENTINEL"), []byte("FLUSHCONFIG")}, func(_ *client, saved resp.Value) resp.Value {
		if saved.Kind == resp.Error {
			return saved
		}
		return reply
	})
}

// settingsCommand answers SENTINEL SETTINGS.
//
// Rule: K-2.26.
func settingsCommand(c *client, _ *command.Command, args [][]byte) {
	if c.s.o.Settings == nil {
		c.say(resp.Err("ERR settings are not available"))
		return
	}
	c.say(c.s.o.Settings(args))
}
