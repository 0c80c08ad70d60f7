package router

import (
	"bytes"
	"strings"

	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/resp"
)

// allowedToListeners are the commands that a client who has subscribed to something may use, but in RESP3.
var allowedToListeners = map[string]bool{"subscribe": true, "psubscribe": true, "unsubscribe": true, "punsubscribe": true, "ping": true, "quit": true, "reset": true,
	"ssubscribe": true, "sunsubscribe": true}

// subscribe serves SUBSCRIBE and the like, and their opposites. All goes to the node that has slot 0, as does PUBLISH: it
// counts who gets a message. When another node takes the slot over, or that one does not answer and another one is asked, those
// who listen stay where they are, as the nodes pass messages on to each other.
//
// Rule: P-73.
func subscribe(s *session, q *request) {
	c := s.newCall(q.raw)
	c.reads, c.anywhere = true, true
	c.front = len(q.args) - 2 // the server confirms each name by itself
	if len(q.args) == 1 {
		known := s.channels
		if q.Name[0] == 'p' {
			known = s.patterns
		}
		c.front = int(max(1, known)) - 1
	}
	c.confirms = true
	s.barred = true // what he may ask for depends on it
	s.start(c)
}

// subscribed reports whether s listens to something.
func (s *session) subscribed() bool { return s.channels+s.patterns > 0 }

func ping(s *session, q *request) {
	if !s.subscribed() {
		s.askByKeys(q)
		return
	}
	c := s.newCall(q.raw)
	c.reads, c.via = true, s.listener
	s.start(c)
}

// messages are how a message begins, behind the type of the value.
var messages = [][]byte{[]byte("3\r\n$7\r\nmessage\r\n"), []byte("4\r\n$8\r\npmessage\r\n")}

// confirmed takes a value if it confirms a subscription, or its end: known reports whether it does, ok whether it could
// be taken.
func (b *backend) confirmed(c *call, in []byte) (known, ok bool) {
	if in[0] != '*' && in[0] != '>' {
		return false, false
	}
	v, n, err := resp.Decode(in, resp.ReplyLimits())
	if err != nil {
		return len(in) < sockets.BufferSize, false
	}
	s := c.s
	if len(v.Elems) != 3 || !strings.HasSuffix(v.Elems[0].Str, "subscribe") {
		return false, false
	}
	change := v.Elems[2].Int - s.channels - s.patterns
	if v.Elems[0].Str[0] == 'p' {
		s.patterns += change
	} else {
		s.channels += change
	}
	b.r.Write(&s.sock, in[:n])
	b.sock.Use(n)
	if c.skip > 0 {
		c.skip--
	} else {
		b.settle(c)
	}
	return true, true
}

// isMessage reports whether a value is one that a server sends by itself.
func isMessage(in []byte) verdict {
	if in[0] != '*' && in[0] != '>' {
		return no
	}
	for _, begin := range messages {
		switch {
		case bytes.HasPrefix(in[1:], begin):
			return yes
		case bytes.HasPrefix(begin, in[1:]):
			return unknown
		}
	}
	return no
}
