package router

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/resp"
)

// request is what a client has sent. It is valid until the next one is looked at.
type request struct {
	*slots.Command
	args [][]byte
	raw  []byte
}

// someCommand stands for what the table does not know: no command, or that of a module. It is sent to a node, which
// tells what is wrong, or where it belongs.
//
// Rule: P-71.
var someCommand = slots.Command{Arity: -1}

const (
	crossSlot = "-CROSSSLOT Keys in request don't hash to the same slot\r\n"
	noIndex   = "-ERR DB index is out of range\r\n"
	noCluster = "-ERR This instance has cluster support disabled\r\n"
	// partsMost is how many requests one may be split into.
	partsMost = 1 << 16
)

// is compares a word with one in small letters.
func is(word []byte, small string) bool {
	return len(word) == len(small) && strings.EqualFold(string(word), small)
}

func wrongArity(q *request) string {
	return "wrong number of arguments for '" + q.Name + "' command"
}

// mayBlock reports whether the server may wait with its answer for somebody else.
func (q *request) mayBlock() bool {
	if q.Name == "xread" || q.Name == "xreadgroup" {
		return slots.TimeoutOf(q.args) != nil
	}
	return q.Flags&slots.Blocks != 0
}

// ask has a request answered by one node.
func (s *session) ask(q *request) *call {
	c := s.newCall(q.raw)
	c.anywhere = true
	c.reads = q.Flags&slots.Reads != 0
	s.start(c)
	return c
}

// askByKeys has a request answered by the node that has the slot of its keys, or by any if there are none.
//
// Rule: P-71, P-73.
func (s *session) askByKeys(q *request) {
	slot := q.Slot(q.args)
	if slot == slots.Several {
		switch split := q.Way == slots.EachKey && (q.Name != "mset" || s.r.p.options.SplitMSet); {
		case !q.Fits(q.args) || q.Name == "mset" && len(q.args)%2 == 0:
			s.reject(q, wrongArity(q))
		case split && len(q.args) > partsMost:
			s.answer("-ERR gosentinel: cross-slot command exceeds the proxy's limit of 65536 keys\r\n")
		case split:
			keys := q.Keys(q.args)
			s.askParts(q, q.Split(q.args), func(i int, c *call) { c.slot = int(slots.Of(q.args[keys[i]])) })
		default:
			s.answer(crossSlot)
		}
		return
	}
	c := s.newCall(q.raw)
	c.slot, c.anywhere = max(0, slot), slot < 0 && q.Way != slots.Script
	c.reads = q.Flags&slots.Reads != 0
	c.waits = q.mayBlock()
	c.alone = q.Command == &someCommand // it may wait, too
	s.start(c)
	s.apart = s.apart || c.alone // who uses a module has his own connections from now on, and need not wait for each answer
}

// askAll has a request answered by all masters.
//
// Rule: P-73.
func (s *session) askAll(q *request) {
	masters := s.r.masters()
	if q.Name == "script|load" {
		// The client's next EVALSHA follows MOVED, so a newly promoted node needs the script too.
		for _, n := range s.r.nodes {
			if n.promoted {
				masters = append(masters, n)
			}
		}
	}
	if len(masters) < 2 {
		s.ask(q)
		return
	}
	texts := make([][]byte, len(masters))
	for i := range texts {
		texts[i] = q.raw
	}
	s.askParts(q, texts, func(i int, c *call) {
		if c.slot = max(0, masters[i].Lowest); masters[i].promoted {
			c.to = masters[i]
		}
	})
}

// masters are the nodes with slots, in the order of their ids.
func (r *reactor) masters() (all []*node) {
	for _, n := range r.nodes {
		if n.Lowest >= 0 {
			all = append(all, n)
		}
	}
	slices.SortFunc(all, func(a, b *node) int { return strings.Compare(a.ID, b.ID) })
	return all
}

// askParts sends each text to the destination that route sets, and merges the replies.
func (s *session) askParts(q *request, texts [][]byte, route func(int, *call)) {
	whole := s.newCall(nil)
	whole.merge, whole.left = q.Merge, len(texts)
	for i, text := range texts {
		c := s.newCall(text)
		c.whole, c.reads = whole, q.Flags&slots.Reads != 0
		route(i, c)
		whole.parts = append(whole.parts, c)
	}
	s.add(whole)
	for _, c := range whole.parts {
		s.begin(c)
	}
}

// scan goes through the masters one after the other.
//
// Rule: P-73.
func scan(s *session, q *request) {
	n, err := strconv.ParseUint(string(q.args[1]), 10, 64)
	masters := s.r.masters()
	if err != nil || len(masters) == 0 {
		s.ask(q) // a node tells what is wrong, or all wait
		return
	}
	ids := make(slots.Masters, len(masters))
	for i, m := range masters {
		ids[i] = m.ID
	}
	at := ids.Cursor(n)
	words := make([]string, len(q.args))
	for i, word := range q.args {
		words[i] = string(word)
	}
	words[1] = strconv.FormatUint(at.Own, 10)
	c := s.newCall(resp.AppendCommand(nil, words...))
	c.to, c.slot, c.reads = masters[at.Place], masters[at.Place].Lowest, true
	c.edit = func(answer []byte, from *node) []byte { return scanned(answer, from.ID, ids, at) }
	s.start(c)
}

// scanned puts the cursor of the whole cluster into an answer to SCAN.
func scanned(answer []byte, from string, ids slots.Masters, at slots.Cursor) []byte {
	lines := bytes.SplitN(answer, []byte("\r\n"), 4) // *2, the length of the cursor, itself, and the keys
	if answer[0] != '*' || len(lines) < 4 {
		return answer
	}
	own, err := strconv.ParseUint(string(lines[2]), 10, 64)
	if err != nil || own > slots.MaxOwn {
		return []byte("-ERR gosentinel: a cluster node returned a SCAN cursor that the proxy cannot encode\r\n")
	}
	next := uint64(0)
	switch {
	case from != ids[at.Place]: // another one has taken its place meanwhile, with another order
		next = ids.Number(slots.Cursor{})
	case own > 0:
		next = ids.Number(slots.Cursor{Own: own, Place: at.Place})
	case at.Place+1 < len(ids):
		next = ids.Number(slots.Cursor{Place: at.Place + 1})
	}
	out := resp.AppendBulk([]byte("*2\r\n"), strconv.FormatUint(next, 10))
	return append(out, lines[3]...)
}
