package listener

import (
	"net"
	"slices"

	"gosentinel/internal/rules/external"
	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
)

// maxExternalRequest is the smallest client-query-buffer-limit that Redis accepts. No command of
// the external port needs more than a few kilobytes.
const maxExternalRequest = 1 << 20

// ServeExternal is Serve for the external port. Its clients share the users and limits of the
// main port, but may run no administrative command and see only the addresses of Options.External.
//
// Rule: K-2.29.
func (s *Server) ServeExternal(ln net.Listener) error { return s.accept(ln, true) }

// seesExternalAddresses reports whether discovery and events are translated for this client.
// gosentinel's own programs always get the real addresses on the main port, because they must reach the servers.
//
// Rule: K-2.29.
func (c *client) seesExternalAddresses() bool {
	if c.external {
		return true
	}
	user := c.s.o.TranslatedUser
	return user != "" && c.user.Load().name == user && !c.isOwnProgram.Load()
}

// handlerOf returns the handler of a command for this client, or nil if the loop replies directly.
func (c *client) handlerOf(cmd *command.Command) handler {
	if c.external && external.AccessTo(cmd) != external.Unchanged {
		return translatedCommand
	}
	if c.seesExternalAddresses() && external.IsDiscovery(cmd) {
		return translatedCommand
	}
	return c.s.handlers[cmd.ID]
}

// translatedCommand gets the main port's reply and translates it.
func translatedCommand(c *client, cmd *command.Command, args [][]byte) {
	cmd = cmd.Canonical()
	translate := func(c *client, v resp.Value) resp.Value { return c.s.o.External.Reply(cmd.FullName, v) }
	switch {
	case cmd == c.s.cmds.info:
		want := wanted(args[1:])
		c.toLoop(cmd, args[:1], func(c *client, v resp.Value) resp.Value {
			if v.Kind == resp.Bulk {
				v = resp.Str(string(c.s.infoText(nil, want, v.Str)))
			}
			return translate(c, v)
		})
	case cmd.Parent == c.s.cmds.client:
		c.say(translate(c, c.infoValue()))
	case cmd == c.s.cmds.view && !c.stale():
		// As on the main port, the view replies even while the loop's replies wait for a stalled disk.
		c.say(translate(c, c.s.view.value(args[2])))
	default:
		c.toLoop(cmd, args, translate)
	}
}

// value is get, decoded. An unknown master gives the null array.
func (v *view) value(master []byte) resp.Value {
	wire := v.get(master)
	address, _, err := resp.Decode(wire, resp.Limits{Depth: 1, Elems: len(wire), Bulk: len(wire), Total: len(wire)})
	if err != nil {
		return resp.Value{Kind: resp.NullArray}
	}
	return address
}

// forExternal returns the message as clients of the external port receive it, or nil if they do not.
// Only the hub's goroutine calls it.
func (m *message) forExternal(addresses external.Map) *message {
	if m.isTranslated {
		return m.translated
	}
	m.isTranslated = true
	last := len(m.value.Elems) - 1 // both message and pmessage end with the channel and the payload
	payload, ok := addresses.Event(m.value.Elems[last-1].Str, m.value.Elems[last].Str)
	if !ok {
		return nil
	}
	elems := slices.Clone(m.value.Elems)
	elems[last] = resp.Str(payload)
	m.translated = &message{value: pushOf(elems...)}
	return m.translated
}
