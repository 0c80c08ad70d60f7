package listener

import (
	"slices"

	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
)

// pipeline are the requests of a client on their way to the loop, and the order
// of their replies. It belongs to the connection's goroutine, but for what async
// says.
type pipeline struct {
	requests []Request // not yet submitted
	notes    []note    // of each of them
	lagging  int       // how many of them may be answered late
	oneByOne bool      // the last reply of the loop was long
	batch    *batch
	answered chan struct{} // a wake-up from Server.Respond
	async    *asyncReplies // nil until replies were late
}

// note is what has to be known of a request when its answer comes.
type note struct {
	cmd    *command.Command // what it was allowed as; nil = it is our own
	finish finisher
}

// finisher makes the reply to a request that went to the loop from the loop's
// answer; nil passes that on.
type finisher func(c *client, v resp.Value) resp.Value

// queueForLoop has the loop answer a request.
func (c *client) queueForLoop(cmd *command.Command, args [][]byte, size int) {
	c.toLoop(cmd, args, nil)
	last := len(c.requests) - 1
	c.requests[last].Peer, c.notes[last].cmd = c.s.cmds.ofPeers(cmd), cmd
	c.requests[last].MayVote = cmd == c.s.cmds.publish && c.allowed(c.s.cmds.down, args)
	c.setLast(cmd)
	if c.mayReplyLater(cmd, size) {
		c.lagging++
	}
	// Who asks for long replies has one made at a time, so that few are in memory.
	if c.oneByOne || len(c.requests) == maxBatch {
		c.submit()
	}
}

// toLoop puts a request behind those that will be submitted next.
func (c *client) toLoop(cmd *command.Command, args [][]byte, f finisher) {
	c.requests = append(c.requests, Request{Conn: c.id, Client: c.info.name, Addr: c.addr, Command: cmd.Canonical(), Args: kept(args)})
	c.notes = append(c.notes, note{finish: f})
}

// barrier is toLoop for a caller that only needs the loop to complete a turn.
func (c *client) barrier(f finisher) {
	c.toLoop(c.s.cmds.myID, [][]byte{[]byte("SENTINEL"), []byte("MYID")}, f)
}

// kept is a copy of args that outlives the input which they are a part of.
func kept(args [][]byte) [][]byte {
	size := 0
	for _, a := range args {
		size += len(a)
	}
	if size > bigRequest {
		return slices.Clone(args) // input.next has given up their buffer
	}
	text, list := make([]byte, 0, size), make([][]byte, len(args))
	for i, a := range args {
		start := len(text)
		text = append(text, a...)
		list[i] = text[start:len(text):len(text)]
	}
	return list
}

// submitAndWait submits the requests to the loop and replies to all of them, after the pending
// replies.
func (c *client) submitAndWait() {
	// Replies are sent in order, and the pending ones belong to earlier requests.
	ok := c.awaitOwed(0)
	c.dropping = c.dropping || !ok
	n := len(c.requests)
	if n == 0 {
		return
	}
	if c.batch == nil {
		c.batch = &batch{wake: c.answered, bounded: true}
	}
	for done, took, end := 0, 0, n; ok && done < n; done += took {
		if done > 0 { // there was more than it is given at a time
			c.flush()
			if ok = c.awaitRoom() && !c.over(); !ok {
				break
			}
			if end = c.allowedUntil(done); end == done {
				c.refuse(c.forbidden(c.notes[done].cmd, c.requests[done].Args))
				took = 1
				continue
			}
		}
		c.open(c.batch, done, end)
		ok = c.s.o.Backend.Submit(c.requests[done:end])
		took, ok = c.takeAnswers(done, end, ok)
	}
	if !ok {
		c.s.calls.drop(c.batch)
		c.batch, c.dropping = nil, true
	}
	c.submitted()
	c.now = c.s.uptime()
}

// allowedUntil returns the index of the first request, starting at from, that the user may no longer
// run. Permissions can change while requests wait for the client to read.
//
// Rule: K-1.2.
func (c *client) allowedUntil(from int) int {
	for i, n := range c.notes[from:] {
		if n.cmd != nil && !c.allowed(n.cmd, c.requests[from+i].Args) {
			return from + i
		}
	}
	return len(c.requests)
}

// takeAnswers replies to the requests from one place to before another, as the
// loop has answered them, and tells how many of them it has; ok is false if the
// connection ended first.
func (c *client) takeAnswers(from, end int, submitted bool) (took int, ok bool) {
	n := end - from
	took = n
	for i := 0; submitted && i < n; i++ {
		a, ok := c.await(c.batch, i, c.flush)
		if !ok {
			return i, false
		}
		if a.again {
			took = min(took, i)
			continue
		}
		c.batch.answers[i].value = resp.Value{} // it may be large, and wait for the client to read
		// A subscriber gets the events of what was handled before this reply ahead of it (K-5).
		if c.subs.count() > 0 {
			c.s.hub.await(a.published)
		}
		if f := c.notes[from+i].finish; f != nil {
			a.value = f(c, a.value)
		}
		c.oneByOne = a.value.Size(longReply) >= longReply
		c.say(a.value)
		if c.skip > 0 {
			c.skip--
		}
		c.flushIfLong()
	}
	return took, submitted
}

// open gives the requests for the loop, from the given one on, IDs as those of b.
func (c *client) open(b *batch, from, end int) {
	first := c.s.calls.open(b, end-from)
	for i := range c.requests[from:end] {
		c.requests[from+i].ID = first + uint64(i)
	}
}

// submitted makes room for the next requests for the loop.
func (c *client) submitted() {
	c.s.stats.commands.Add(uint64(len(c.requests)))
	clear(c.requests)
	clear(c.notes)
	c.requests, c.notes, c.lagging = c.requests[:0], c.notes[:0], 0
}

// awaitEvents waits for what the loop has published since its last answer: the
// event of MONITOR comes after its reply, and before that of the next command.
//
// Rule: K-2.0.
func (c *client) awaitEvents() {
	c.barrier(func(*client, resp.Value) resp.Value { return resp.Value{Kind: resp.None} })
	c.submitAndWait()
}

// await waits for the answer at place i of the batch; false if the connection
// ended first. What is answered need not wait for a slow one: pass is called to
// send it.
func (c *client) await(b *batch, i int, pass func() bool) (answer, bool) {
	for {
		if a, ok := c.s.calls.take(b, i); ok {
			return a, true
		}
		pass()
		select {
		case <-c.answered:
		case <-c.gone:
			return answer{}, false
		}
	}
}
