package sentinel

import "gosentinel/internal/wire/command"

// Settle returns the actions that waited for the write of seq.
//
// Deprecated: Use [Outbox.Release].
func (o *Outbox) Settle(seq Seq, saved bool) (ready []Action) { return o.Release(seq, saved) }

// ScriptPaths returns the paths in a request that must be executable.
//
// Deprecated: Use [Request.ScriptPaths].
func ScriptPaths(args [][]byte) []string {
	in, err := NewRequest(command.NewTable(), 0, "", args)
	if err != nil {
		return nil
	}
	return in.ScriptPaths()
}

// requestByArgs executes a Request that has Args but no Command. That is how
// release e0ea0c9 defined it, and the only form that another module can build.
func (c *Core) requestByArgs(in Request) {
	found, err := NewRequest(command.NewTable(), in.ID, in.Client, in.Args)
	if err != nil {
		c.refuse(in.ID, err.Error())
		return
	}
	in.Command = found.Command
	if _, ok := handlers[in.Command.FullName]; !ok {
		c.refuse(in.ID, command.ErrorText(in.Args, nil, command.ErrUnknownCommand))
		return
	}
	c.request(in)
}
