package router

import (
	"bytes"
	"net"
	"strings"
	"time"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/proxy/sockets"
)

const (
	// redirections is how often a call follows the cluster at once, before it waits a little each time.
	redirections = 8
	pauseFirst   = 10 * time.Millisecond // doubled each time
	pauseMost    = 200 * time.Millisecond
)

// passing are the refusals that pass by themselves. Like MOVED and ASK they say that nothing was executed.
//
// Rule: P-72.
var passing = [][]byte{[]byte("-TRYAGAIN "), []byte("-CLUSTERDOWN "), []byte("-LOADING "), []byte("-MASTERDOWN "), []byte("-READONLY "), []byte("-UNBLOCKED ")}

// isMoved reports whether a node sends a request elsewhere.
func isMoved(line []byte) bool {
	return bytes.HasPrefix(line, []byte("-MOVED ")) || bytes.HasPrefix(line, []byte("-ASK "))
}

func isRefusal(line []byte) bool {
	for _, text := range passing {
		if bytes.HasPrefix(line, text) {
			return true
		}
	}
	return isMoved(line)
}

// refused takes an error that says that c was not executed: known reports whether it is one, ok whether it
// could be taken.
//
// Rule: P-72.
func (b *backend) refused(c *call, in []byte) (known, ok bool) {
	end := bytes.IndexByte(in, '\n') + 1
	if end == 0 {
		return len(in) < sockets.BufferSize, false
	}
	line := in[:end]
	if c.skip == 0 && c.refusal == nil && isRefusal(line) && !slots.IsProof(c.text, in, c.slot) {
		b.r.p.options.Wanted() // unless they are a script's own words the node has lost its place
		return false, false
	}
	switch {
	case c.skip > 0 && isRefusal(line): // of a transaction, which will fail for it
		if c.refusal == nil {
			c.refusal = bytes.Clone(line)
		}
		return false, false
	case c.skip > 0 || c.refusal == nil && !isRefusal(line):
		return false, false
	case c.refusal == nil:
		c.refusal = bytes.Clone(line)
	}
	if bytes.HasPrefix(line, []byte("-UNBLOCKED ")) {
		b.unsure = true // a demoted node closes the connection after this reply
	}
	b.sock.Use(end)
	b.answered++
	if c.s != nil {
		b.r.refuse(c, b.node)
	}
	b.release()
	return true, true
}

// verdict is the answer to a question that may have none yet.
type verdict uint8

const (
	no verdict = iota
	yes
	unknown
)

// overtaken reports whether something has been executed that the client has asked for after c, though c has not, and the
// order matters: both are about one slot, and one of them may write.
func (c *call) overtaken() verdict {
	if c.refusal == nil || isMoved(c.refusal) { // who has lost a slot executes nothing more for it
		return no
	}
	s, found := c.s, no
	for _, later := range s.queue[s.head+1:] {
		for _, l := range append(later.parts, later) {
			switch {
			case l.slot != c.slot || l.reads && c.reads || len(l.text) == 0:
			case l.on != nil:
				return unknown
			case l.done && !l.late:
				found = yes
			}
		}
	}
	return found
}

// refuse has a call asked again that the node from has refused.
//
// Rule: P-72.
func (r *reactor) refuse(c *call, from *node) {
	c.on, c.late, c.s.barred = nil, true, true
	c.tries++
	if isMoved(c.refusal) {
		c.asking = c.refusal[1] == 'A'
		words := strings.Fields(string(c.refusal))
		if c.to = r.named(words[len(words)-1], from); c.to == nil {
			c.asking = false
		}
		if c.to != nil && !c.asking && c.to.Lowest < 0 {
			c.to.promoted = true
		}
		if !c.asking {
			r.p.options.Wanted()
		}
	}
	if free := redirections; c.to == nil || c.tries > free {
		if c.to == nil {
			free = 1
		}
		c.at = r.now + min(pauseFirst<<min(10, max(0, c.tries-free-1)), pauseMost)
	}
	if c.via != nil {
		c.s.voided(c)
		return
	}
	c.s.sendLate()
}

// named is the node that others call so. Without a host it is that of from.
func (r *reactor) named(name string, from *node) *node {
	if strings.HasPrefix(name, ":") {
		host, _, _ := net.SplitHostPort(from.Name)
		name = net.JoinHostPort(host, name[1:])
	}
	for _, n := range r.nodes {
		if n.Name == name || n.Host == name {
			return n
		}
	}
	return nil
}

// giveUp answers a call that has waited for too long: it was not executed.
//
// Rule: P-39, P-72, P-78.
func (r *reactor) giveUp(c *call) {
	text := "-LOADING gosentinel: the node that owns the slot is not responding; command not executed\r\n"
	switch n := r.owner(c.slot); {
	case r.view == nil:
		text = "-LOADING gosentinel: no cluster node is responding; command not executed\r\n"
	case n == nil:
		text = "-CLUSTERDOWN Hash slot not served\r\n"
	case !c.reads && n.Held:
		text = "-READONLY gosentinel: the node that owns the slot may have been failed over; command not executed\r\n"
	case c.refusal != nil && !isMoved(c.refusal):
		text = string(c.refusal)
	}
	c.answer = []byte(text)
	r.answered(c)
}
