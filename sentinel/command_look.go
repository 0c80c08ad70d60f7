package sentinel

import (
	"time"

	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/replies"
	"gosentinel/sentinel/internal/resptable"
)

// What one Look may have to go through: who has the core in hand meanwhile keeps
// a step waiting.
const (
	lookRows  = 64   // instances that are listed
	lookLines = 1000 // masters that have a line or a name only
)

// look is a Look in hand. Those of its methods that stand in handlers answer a
// command each: they give the text with the reply, nil if the request has to be
// stepped. It comes to them by value, so that nothing is allocated.
type look struct {
	resptable.Table
	c    *Core
	at   time.Duration
	args [][]byte
}

// CanLook tells whether Look may answer a command, which is no alias. That never
// changes.
func CanLook(cmd *command.Command) bool { return handlers[cmd.FullName].look != nil }

// Look answers a Request that changes nothing, without a step: it appends the
// reply to dst, in a connection's protocol version (2 or 3), and gives that. It
// reports false, and gives dst as it was, if the request has to be stepped: it
// is none for which CanLook, its answer is long, or it would show what is not on
// disk yet or what a late tick may change. now must not be before that of the
// last Step; cmd and args are those of a Request.
//
// Look writes to nothing but dst. Any number of callers may look at the same
// time, but not while one of the other methods runs.
//
// Rule: K-2.1, K-3, K-4, E-40.
func (c *Core) Look(dst []byte, now Stamp, cmd *command.Command, args [][]byte, proto int) ([]byte, bool) {
	h := handlers[cmd.FullName]
	hasUnsavedState := c.seq > c.durableSeq                // a step can hold the reply until the write has returned
	isTickLate := now.Mono-c.lastTick > tickEvery+stallMin // the next step may detect a stall and enter TILT
	if h.look == nil || hasUnsavedState || c.dying || isTickLate {
		return dst, false
	}
	if text := h.look(look{resptable.Table{Text: dst, Proto: proto}, c, max(now.Mono, c.now.Mono), args}); text != nil {
		return text, true
	}
	return dst, false
}

func (l look) masters() []byte {
	if !l.list(len(l.c.masters)) {
		return nil
	}
	l.printer().masters()
	return l.Text
}

func (l look) master() []byte {
	if m := l.named(); m != nil {
		l.printer().master(m)
	}
	return l.Text
}

func (l look) replicas() []byte {
	m := l.named()
	if m == nil {
		return l.Text
	}
	if !l.list(m.announced(l.at)) {
		return nil
	}
	l.printer().replicas(m)
	return l.Text
}

func (l look) peers() []byte {
	m := l.named()
	if m == nil {
		return l.Text
	}
	if !l.list(len(m.listedPeers(l.at))) {
		return nil
	}
	l.printer().peers(m)
	return l.Text
}

func (l look) quorum() []byte {
	if m := l.named(); m != nil {
		l.Value(l.c.quorumReply(m))
	}
	return l.Text
}

func (l look) myID() []byte {
	l.Value(resp.Str(l.c.myID))
	return l.Text
}

func (l look) role() []byte {
	if len(l.c.masters) > lookLines {
		return nil
	}
	l.Value(l.c.roleReply())
	return l.Text
}

// printer writes rows into the reply.
func (l *look) printer() printer { return printer{&l.Table, l.c, l.at} }

// named is the master that argument 2 names; nil after the error was answered.
func (l *look) named() *master {
	m := l.c.byName[string(l.args[2])]
	if m == nil {
		l.Value(resp.Err(textNoMaster))
	}
	return m
}

// list begins a reply of n rows, unless these are too many.
func (l *look) list(n int) bool {
	if n > lookRows {
		return false
	}
	l.ArrayHeader(n)
	return true
}

// announced is how many replicas want to be known.
func (m *master) announced(at time.Duration) (n int) {
	for _, r := range m.listedReplicas(at) {
		if r.isAnnounced() {
			n++
		}
	}
	return n
}

// info gives the sentinel section of INFO. It is written where it stays, behind
// room for the header, whose length is known then.
func (l look) info() []byte {
	if len(l.c.masters) > lookLines {
		return nil
	}
	return replies.EndBulk(l.c.infoSection(replies.StartBulk(l.Text), l.at), len(l.Text))
}
