package engine

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/proxy/catalog"
	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/wire/resp"
)

const (
	replyCrossSlot = "-CROSSSLOT Keys in request don't hash to the same slot\r\n"
	replyNoSuchDB  = "-ERR DB index is out of range\r\n"
	replyNoCluster = "-ERR This instance has cluster support disabled\r\n"

	suffixNotExecuted    = "; command not executed"
	suffixPartlyExecuted = "; command partly executed"

	maxSplitKeys   = 1 << 16
	maxMergedReply = 64 << 20
)

// shardedHandler returns the handler of a command that one node cannot answer for a whole cluster.
//
// Rule: P-73.
func shardedHandler(c *command) handler {
	if c.Flags&catalog.Keyless == 0 {
		switch c.Name {
		case "move":
			return replying(replyNoSuchDB)
		case "migrate":
			return (*session).unsupported
		case "copy":
			if copiesToOtherDB(c) {
				return replying(replyNoSuchDB)
			}
		}
		return nil
	}
	switch _, all := slots.MergeOfAll(c.Name); {
	case all && c.Fits(c.args), c.Name == "info" && len(c.args) == 2 && is(c.args[1], "keyspace"):
		return func(s *session, c *command) { s.askAll(c, c.raw, nil) }
	case c.Name == "info" || c.Name == "config|get":
		return func(s *session, c *command) { s.forward(c).finish = standalone }
	case scansKeyspace(c):
		return func(s *session, c *command) { s.forward(c) }
	case c.Name == "swapdb":
		return replying(replyNoSuchDB)
	case c.Name == "cluster" || strings.HasPrefix(c.Name, "cluster|"):
		return replying(replyNoCluster)
	case c.Flags&catalog.Admin != 0:
		return (*session).unsupported
	}
	return nil
}

func replying(reply string) handler { return func(s *session, _ *command) { s.reply(reply) } }

// standalone hides the cluster in a reply, because some libraries would then bypass the proxy.
func standalone(r *request) { r.reply = slots.Standalone(r.reply) }

func copiesToOtherDB(c *command) bool {
	for i := 3; c.Name == "copy" && i+1 < len(c.args); i++ {
		if is(c.args[i], "db") {
			db, ok := resp.ParseInt(c.args[i+1])
			return ok && db != 0
		}
	}
	return false
}

// clusterMode serves READONLY, READWRITE and ASKING, which matter only in front of one shard.
func (s *session) clusterMode(c *command) {
	switch {
	case s.sharded():
		s.reply(replyNoCluster)
	case c.Name == "asking":
		raw := bytes.Clone(c.raw)
		r := s.changeState(fallbackOf(c), raw, func(r *request) {
			if s.prefix = raw; !r.local {
				r.conn.ask(resp.AppendCommand(nil, "PING"), nil) // ends its effect on this connection
			}
		})
		r.dedicated = true
	default:
		s.setMode(c)
	}
}

// forwardByKeys queues a command for the owner of its keys.
//
// Rule: P-71.
func (s *session) forwardByKeys(c *command) {
	switch slot := c.Slot(c.args); {
	case slot == slots.Several:
		s.split(c)
	case slot == slots.Unknown:
		s.discoverKeys(c)
	case slot == slots.NoKeys && c.Flags&catalog.Script != 0:
		r := s.forward(c)
		r.slot, r.ordered = 0, true // it may use keys that it does not declare, so it always runs on one node
	default:
		r := s.forward(c)
		r.slot, r.ordered = slot, slot == slots.NoKeys && r.writes
	}
}

// discoverKeys asks a node for the keys of a command that the catalogue cannot locate. Nothing
// that follows the command is sent before it.
//
// Rule: P-47.
func (s *session) discoverKeys(c *command) {
	if !s.reserveCopies(c.raw, 3) {
		return
	}
	name, original := c.displayName(), bytes.Clone(c.raw)
	unknown := "ERR unknown command '" + name + "'"
	if c.Flags&catalog.Container != 0 && len(c.args) > 1 {
		unknown = "ERR unknown subcommand '" + excerpt(c.args[1]) + "'. Try " + strings.ToUpper(c.Name) + " HELP."
	}
	var properties request
	c.classify(&properties)
	blocks, prefix := c.blocking(), s.prefix
	s.prefix = nil
	query := encode(append([][]byte{[]byte("COMMAND"), []byte("GETKEYS")}, c.args...)...)
	s.ask(query, func(r *request) {
		v, slot := parse(r.reply), slots.NoKeys
		for _, key := range v.Elems {
			if of := int(slots.Of([]byte(key.Str))); slot == slots.NoKeys || slot == of {
				slot = of
			} else {
				s.logCrossSlot(name)
				r.complete(replyCrossSlot)
				return
			}
		}
		switch {
		case r.local || hasPrefix(r.reply, "-NOAUTH "):
			return
		case hasPrefix(r.reply, "-ERR Invalid command specified"):
			r.complete(errorReply(unknown))
			return
		case r.failed() && !strings.Contains(v.Str, "no key arguments") && !strings.HasPrefix(v.Str, "ERR Invalid "):
			r.complete(errorReply("ERR gosentinel: cannot route '" + name + "' because COMMAND GETKEYS failed: " + v.Str))
			return
		}
		r.conn.upstream.catalogued = false // a module may have been loaded
		r.silent = true
		next := s.ask(original, nil)
		next.slot, next.blocks, next.prefix, next.dedicated = slot, blocks, prefix, true
		next.writes, next.replicates, next.opaque, next.taints = properties.writes, true, true, properties.taints
		next.binds = properties.binds
	}).shared = true
}

// group joins consecutive requests whose replies become one.
type group struct {
	merge    slots.Merge
	left     int
	replies  [][]byte
	size     int // bytes received
	held     int // bytes of replies that session.buffered counts
	overflow bool
	finish   func(*request)
}

// admit counts bytes of a reply, and reports whether they may be kept.
func (g *group) admit(n int) bool {
	if g.size += n; g.size > maxMergedReply {
		g.overflow, g.replies = true, nil
	}
	return !g.overflow
}

// add takes the reply to one of the requests. After the last one it returns the merged reply.
func (g *group) add(r *request) []byte {
	s := r.session
	if g.left--; !g.overflow {
		g.replies = append(g.replies, bytes.Clone(r.reply))
		g.held += len(r.reply)
		s.buffered += len(r.reply)
	}
	if g.left > 0 {
		return nil
	}
	s.buffered -= g.held
	r.reply = nil
	if g.overflow {
		r.complete("-ERR gosentinel: the merged reply exceeds the proxy's 64 MB limit\r\n")
	} else if g.size > largeReply && !s.reserveMemory(2*g.size) {
		return nil
	} else if r.reply = g.merge.Together(g.replies, int(s.worker.now/time.Microsecond)%len(g.replies)); r.reply == nil {
		r.complete("-ERR gosentinel: the nodes' replies cannot be merged\r\n")
	} else if r.writes && isError(r.reply) && slices.ContainsFunc(g.replies, func(reply []byte) bool { return !isError(reply) }) {
		// The error code stays, so that libraries still retry where that can complete the command.
		r.reply = []byte(errorReply(strings.TrimSuffix(parse(r.reply).Str, suffixNotExecuted) + suffixPartlyExecuted))
	}
	if g.replies = nil; g.finish != nil {
		g.finish(r)
	}
	return r.reply
}

// split sends one request per key, for the commands that allow it.
//
// Rule: P-73.
func (s *session) split(c *command) {
	merge, splittable := slots.MergeOfKeys(c.Name)
	switch {
	case !c.Fits(c.args) || c.Name == "mset" && len(c.args)%2 == 0:
		s.wrongArity(c)
	case !splittable || c.Name == "mset" && !s.worker.engine.options.SplitMSet:
		s.logCrossSlot(c.displayName())
		s.reply(replyCrossSlot)
	case len(c.args) > maxSplitKeys:
		s.reply("-ERR gosentinel: a command with keys in several slots is limited to 65536 arguments\r\n")
	default:
		width := 1
		if c.Name == "mset" {
			width = 2
		}
		g := &group{merge: merge, left: (len(c.args) - 1) / width}
		for k := 1; k < len(c.args); k += width {
			r := s.newRequest(encode(append([][]byte{c.args[0]}, c.args[k:k+width]...)...))
			c.classify(r)
			r.slot, r.group, r.prefix = int(slots.Of(c.args[k])), g, s.prefix
			r.dedicated = len(r.raw) > maxSharedRequest
			s.enqueue(r)
		}
		s.prefix = nil
	}
}

// askAll sends raw, which stands for the command c, to every master. finish may be nil.
func (s *session) askAll(c *command, raw []byte, finish func(*request)) {
	masters := s.view().masters
	s.worker.engine.scripts.note(c, s.authenticated)
	var scripts []string
	if c.Name == "script|exists" {
		scripts = digests(c.args[2:])
	}
	switch {
	case !s.sharded():
		r := s.ask(raw, finish)
		c.classify(r)
		r.scripts = scripts
		return
	case len(masters) == 0 && !s.reserveCopies(raw, 3):
		return
	case len(masters) == 0: // a PING waits until the topology is known
		later := command{c.Command, resp.FirstWords(bytes.Clone(c.raw), len(c.args)), nil}
		later.raw, raw = encode(later.args...), bytes.Clone(raw)
		s.ask(resp.AppendCommand(nil, "PING"), func(r *request) {
			if !r.local {
				r.silent = true
				s.askAll(&later, raw, finish)
			} else if finish != nil {
				finish(r)
			}
		})
		return
	}
	merge, _ := slots.MergeOfAll(c.Name)
	if c.Name == "info" {
		merge = slots.Keyspace
	}
	nodes := slices.Clone(masters)
	changesCode := slices.Contains([]string{"function|load", "function|restore", "function|delete", "function|flush", "script|load", "script|flush"}, c.Name)
	for _, u := range s.view().upstreams {
		// An importing master has keys before it has a slot. An atomic migration does not show, so every
		// master needs the functions that such keys will use.
		if u.Standby && (u.Importing || (changesCode && u.AwaitsSlots)) {
			nodes = append(nodes, u)
		}
	}
	g := &group{merge: merge, left: len(nodes), finish: finish}
	var shared []byte // one copy of a large request serves all nodes
	if len(raw) > maxSharedRequest {
		shared, raw = bytes.Clone(raw), nil
	}
	for i, u := range nodes {
		r := s.ask(raw, nil)
		if shared != nil {
			r.raw, r.sharesRaw = shared, i < len(nodes)-1
			r.charge()
		}
		c.classify(r)
		if r.slot, r.group, r.scripts = u.FirstSlot, g, scripts; u.Standby {
			r.target, r.fixed = u, true
		}
	}
}
