package listener

import (
	"bytes"
	"cmp"
	"time"
	"unicode"

	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
)

// handler carries out a command that needs nothing but the listener. A command
// without one goes to the loop.
type handler func(c *client, cmd *command.Command, args [][]byte)

// known are the commands that need special care.
type known struct {
	ping, info, client, view, down, monitor, myID, publish, subscribe, psubscribe, unsubscribe, punsubscribe *command.Command
}

func knownOf(t *command.Table) known {
	return known{
		ping: t.Must("ping"), info: t.Must("info"), client: t.Must("client"), publish: t.Must("publish"),
		view:      t.Must("sentinel|get-master-addr-by-name"),
		down:      t.Must("sentinel|is-master-down-by-addr"),
		monitor:   t.Must("sentinel|monitor"),
		myID:      t.Must("sentinel|myid"),
		subscribe: t.Must("subscribe"), psubscribe: t.Must("psubscribe"),
		unsubscribe: t.Must("unsubscribe"), punsubscribe: t.Must("punsubscribe"),
	}
}

// handlers gives the handler of each command that has one, at its ID; an alias
// has that of its original.
func handlers(t *command.Table) (list [command.MaxCommands]handler) {
	byName := map[string]handler{
		"ping": pingCommand, "auth": authCommand, "hello": helloCommand, "info": infoCommand, "shutdown": shutdownCommand,
		"subscribe": subscribeCommand, "psubscribe": subscribeCommand, "unsubscribe": unsubscribeCommand, "punsubscribe": unsubscribeCommand,
		"sentinel|get-master-addr-by-name": viewCommand, "sentinel|help": helpCommand, "sentinel|history": historyCommand, "sentinel|proxy": proxyCommand,
		"sentinel|settings": settingsCommand, "sentinel|reload": reloadCommand, "acl|help": helpCommand, "client|help": helpCommand, "command|help": helpCommand,
	}
	for _, more := range []map[string]handler{byName, aclHandlers(), clientHandlers(), commandHandlers()} {
		for name, h := range more {
			list[t.Must(name).ID] = h
		}
	}
	for _, cmd := range t.All() {
		list[cmd.ID] = list[cmd.Canonical().ID]
	}
	return list
}

// serve carries out the requests that are there, in order, and sends the
// replies; false if the connection is to end. Runs of requests for the loop are
// submitted together.
func (c *client) serve() bool {
	var began time.Time // with what is not answered on the spot
	for len(c.in.unread()) > 0 && !c.leaving && !c.dropping {
		args, err := c.in.next(c.mayTalk())
		if err == resp.ErrShort {
			c.checkInputLimit() // a header may have announced too much
			break
		}
		switch {
		case err != nil:
			c.refuseInput(err)
		case len(args) == 0:
			c.skipEmpty()
		case c.fastPath(args):
			c.flushIfLong()
		default:
			if began.IsZero() {
				began = time.Now()
				c.countUp()
			}
			c.dispatch(args)
		}
	}
	if !began.IsZero() {
		c.submit()
		c.s.stats.turns.Add(1)
		c.s.stats.busy.Add(int64(time.Since(began)))
	}
	c.countUp()
	if rest := int64(len(c.in.unread())); rest != c.inLen.Load() {
		c.inLen.Store(rest)
	}
	// Who does not read is not read either: where no limit is set, that bounds its memory.
	return !c.leaving && !c.dropping && (c.flush() || c.awaitRoom())
}

// refuseInput answers what is no request, behind all that was asked before, and
// closes the connection.
func (c *client) refuseInput(err error) {
	c.submitAndWait()
	c.logProtocolError(err, c.in.unread()[c.in.framer.Framed():])
	c.say(resp.Err("ERR " + err.Error()))
	c.leaving = true
}

// skipEmpty passes over an empty request, which counts for CLIENT REPLY SKIP.
func (c *client) skipEmpty() {
	if c.skip > 0 {
		c.submitAndWait() // those before it count first
		c.skip = max(0, c.skip-1)
	}
}

// recent is the command that a client's last request named, in the same words:
// most clients ask the same again and again.
type recent struct {
	cmd       *command.Command // nil if there is none
	words     int              // of the request
	name, sub []byte           // sub is empty for a plain command
}

// lookup is Table.Lookup.
func (c *client) lookup(args [][]byte) (*command.Command, error) {
	r := &c.recent
	if r.cmd != nil && r.words == len(args) && bytes.Equal(r.name, args[0]) && (r.cmd.Parent == nil || bytes.Equal(r.sub, args[1])) {
		return r.cmd, nil
	}
	cmd, err := c.s.o.Table.Lookup(args)
	if r.cmd = cmd; err != nil {
		r.cmd = nil
		return cmd, err
	}
	r.words, r.name, r.sub = len(args), append(r.name[:0], args[0]...), r.sub[:0]
	if cmd.Parent != nil {
		r.sub = append(r.sub, args[1]...)
	}
	return cmd, nil
}

// dispatch takes a request through the checks and carries it out.
//
// Rule: K-1.2.
func (c *client) dispatch(args [][]byte) {
	if c.over() {
		c.dropping = true
		return
	}
	if c.subs.count() > 0 {
		c.s.hub.catchUp()
	}
	// A subscriber's reply must not overtake messages that were published before it.
	cmd := c.checked(args)
	if cmd == nil {
		return
	}
	// What came before the pause is answered first; then this waits with all behind it.
	if c.s.pause.active() && c.s.pause.covers(cmd == c.s.cmds.publish) {
		c.submitAndWait()
		if !c.park(cmd == c.s.cmds.publish) || c.over() {
			c.dropping = true
			return
		}
		if text := c.forbidden(cmd, args); text != "" { // its rights may have changed meanwhile
			c.refuse(text)
			return
		}
	}
	if cmd == c.s.cmds.ping && c.pongLate(args) {
		return
	}
	size := 0
	for _, a := range args {
		size += len(a)
	}
	c.argBytes.Store(int64(size))
	// Messages that arrive while a subscriber's command runs come after its reply.
	holds := c.subs.count() > 0 || cmd.Flags&command.PubSub != 0 && cmd != c.s.cmds.publish
	// A handler replies at once: what the loop owes comes before that, so it is waited for.
	if h := c.handlerOf(cmd); h != nil {
		c.submitAndWait()
		c.setLast(cmd)
		if holds {
			c.hold()
		}
		h(c, cmd, args)
		// A handler may have sent its question to the loop, which counts it then.
		if len(c.requests) == 0 {
			c.ran(cmd)
		}
	} else {
		c.queueForLoop(cmd, args, size)
		if holds {
			c.hold()
		}
	}
	// MONITOR's event is published behind its reply, which therefore has to be there (K-2.0).
	if holds || cmd == c.s.cmds.monitor {
		c.submitAndWait()
	}
	if cmd == c.s.cmds.monitor && c.subs.count() > 0 {
		c.awaitEvents()
	}
	if holds {
		c.release()
	}
	c.flushIfLong()
}

// checked gives the command of a request that may run, and deals with others.
//
// Rule: K-1.2 steps 1 to 6.
func (c *client) checked(args [][]byte) *command.Command {
	// HTTP that a browser was tricked into sending: never a command, always the end.
	name := args[0]
	if bytes.EqualFold(name, []byte("POST")) || bytes.EqualFold(name, []byte("Host:")) {
		c.submitAndWait()
		c.attacked()
		return nil
	}
	cmd, err := c.lookup(args)
	// CLIENT CACHING holds for the one command that follows it.
	if cmd == nil || cmd.Parent != c.s.cmds.client {
		c.tracking.forgetCaching(c)
	}
	if err != nil {
		c.submitAndWait()
		c.setLast(nil)
		c.refuse(command.ErrorText(args, cmd, err))
		return nil
	}
	text := cmp.Or(c.forbidden(cmd, args), c.s.valkeyRefusal(cmd, args))
	if text != "" {
		c.submitAndWait()
		c.setLast(cmd)
		c.refuse(text)
		return nil
	}
	return cmd
}

// ran counts a command that has been answered.
func (c *client) ran(cmd *command.Command) {
	if c.skip > 0 {
		c.skip--
	}
	c.setLast(cmd)
	c.count++
}

// setLast notes the command in hand for CLIENT LIST.
func (c *client) setLast(cmd *command.Command) {
	if c.last.Load() != cmd { // most clients repeat themselves, and reading it costs less
		c.last.Store(cmd)
	}
}

// countUp brings the count of commands to where INFO reads it.
func (c *client) countUp() {
	if c.count > 0 {
		c.s.stats.commands.Add(c.count)
		c.count = 0
	}
}

// refuse replies with an error text without running anything.
func (c *client) refuse(text string) {
	c.say(resp.Err(text))
	if c.skip > 0 {
		c.skip--
	}
	c.flushIfLong()
}

// pingCommand answers PING.
//
// Rule: K-1.4, K-5.
func pingCommand(c *client, cmd *command.Command, args [][]byte) {
	if len(args) > 2 {
		c.say(resp.Err(command.ArityText(cmd)))
		return
	}
	if c.stale() {
		pong := c.pongValue(args) // of input that is gone when the loop answers
		c.barrier(func(*client, resp.Value) resp.Value { return pong })
		return
	}
	c.pong(args)
}

func (c *client) pong(args [][]byte) {
	if len(args) == 1 && c.subs.count() == 0 && !c.muted && c.skip == 0 {
		c.reply = append(c.reply, "+PONG\r\n"...)
		return
	}
	c.say(c.pongValue(args))
}

func (c *client) pongValue(args [][]byte) resp.Value {
	var message string
	if len(args) > 1 {
		message = argString(args[1])
	}
	switch {
	case c.info.proto == 2 && c.subs.count() > 0:
		return resp.List(resp.Str("pong"), resp.Str(message))
	case len(args) > 1:
		return resp.Str(message)
	}
	return resp.Status("PONG")
}

// viewCommand answers GET-MASTER-ADDR-BY-NAME from the View, unless the loop
// seems stuck.
//
// Rule: K-2.2, K-2.17.
func viewCommand(c *client, cmd *command.Command, args [][]byte) {
	if c.stale() {
		c.toLoop(cmd, args, nil)
		return
	}
	c.viewReply(args[2])
}

// helpCommand answers HELP of a container.
//
// Rule: K-2.16.
func helpCommand(c *client, cmd *command.Command, args [][]byte) {
	var lines []resp.Value
	for _, line := range command.Help(cmd.Parent, string(args[0])) {
		lines = append(lines, resp.Status(line))
	}
	c.say(resp.List(lines...))
}

// historyCommand answers SENTINEL HISTORY.
//
// Rule: K-2.23.
func historyCommand(c *client, _ *command.Command, args [][]byte) { c.say(c.s.o.History(args)) }

// proxyCommand answers SENTINEL PROXY.
//
// Rule: K-2.24.
func proxyCommand(c *client, _ *command.Command, args [][]byte) { c.say(c.s.o.Proxy(args)) }

// shutdownCommand answers SHUTDOWN.
//
// Rule: K-7.
func shutdownCommand(c *client, _ *command.Command, args [][]byte) {
	var save, nosave, other, abort bool
	for _, a := range args[1:] {
		switch {
		case is(a, "nosave"):
			nosave = true
		case is(a, "save"):
			save = true
		case is(a, "now"), is(a, "force"):
			other = true
		case is(a, "abort"):
			abort = true
		default:
			c.say(syntaxError())
			return
		}
	}
	switch {
	case save && nosave, abort && (save || nosave || other):
		c.say(syntaxError())
	case abort:
		c.say(resp.Err("ERR No shutdown in progress."))
	default:
		c.leaving = true
		c.s.shutdown.Do(c.s.o.Shutdown)
		// A client takes the end of this connection as proof that the Sentinel has stopped serving.
		<-c.s.stopped
	}
}

// attacked closes a connection of which a browser, or worse, makes use.
//
// Rule: K-1.2 step 1.
func (c *client) attacked() {
	c.reply, c.dropping = c.reply[:0], true
	if c.s.attacks.allow(c.s.uptime()) {
		c.s.log.Warn("Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host: commands to Redis. " +
			"This is likely due to an attacker attempting to use Cross Protocol Scripting to compromise your Redis instance. " +
			"Connection from " + c.addr + " aborted.")
	}
}

// is compares a word of a request with a lower-case word, in any case.
func is(word []byte, lower string) bool {
	return len(word) == len(lower) && bytes.EqualFold(word, []byte(lower))
}

func syntaxError() resp.Value { return resp.Err("ERR syntax error") }

func notInteger() resp.Value { return resp.Err(command.NotIntegerText) }

// valkeyRefusal returns the error with which Valkey 9.1.2 begins its reply to a control character, or "".
// It does not repeat the value, which may be a password.
//
// Rule: K-2.8, K-2.10, K-2.11.
func (s *Server) valkeyRefusal(cmd *command.Command, args [][]byte) string {
	if s.o.Facts.Valkey == nil {
		return ""
	}
	var name string
	switch {
	case cmd.FullName == "sentinel|monitor":
		name, args = "MONITOR", args[2:]
	case cmd.FullName == "sentinel|set":
		name, args = "SET", args[3:] // the master's name is only looked up
	case cmd.FullName == "sentinel|config" && is(args[2], "set"):
		name, args = "CONFIG SET", args[3:]
	default:
		return ""
	}
	isControl := func(r rune) bool { return r <= unicode.MaxASCII && unicode.IsControl(r) }
	for _, arg := range args {
		if bytes.ContainsFunc(arg, isControl) {
			return "ERR Invalid argument for SENTINEL " + name + ": a value must not contain control characters"
		}
	}
	return ""
}
