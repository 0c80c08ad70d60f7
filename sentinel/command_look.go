package sentinel

import (
	"time"

	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/replies"
	"gosentinel/sentinel/internal/resptable"
)

// A step is one call of Core.Step on the event loop. The methods of look give the same replies as the handlers that run in a
// step, such as that of SENTINEL MASTERS. When one returns nil, the listener queues the request for a step instead.

// These limit the work of one Look, because no step can run until it returns.
const (
	maxLookRows    = 64   // instances in a listing
	maxLookMasters = 1000 // masters in INFO or ROLE, which are cheaper to write
)

// look is one call of Core.Look. Each of its methods in handlers returns Text with the reply appended, or nil if the
// request needs a step. Those methods take it by value, so that it does not escape to the heap.
type look struct {
	resptable.Table
	c    *Core
	at   time.Duration
	args [][]byte
}

// CanLook reports whether Look can serve cmd, which must not be an alias. The result never changes.
func CanLook(cmd *command.Command) bool { return handlers[cmd.FullName].look != nil }

// Look serves a read-only request without a step, so that polling clients do not queue behind the event loop. It
// appends the reply to dst in the RESP version proto (2 or 3). It returns dst unchanged and false if the request needs
// a step: CanLook is false, the reply is too long, or it could show unsaved or outdated state. now must not precede
// the last Step; cmd and args are those of a Request.
//
// Look writes only to dst. Calls may run concurrently with each other, but not with any other method.
//
// Rule: K-2.1, K-3, K-4, E-40.
func (c *Core) Look(dst []byte, now Stamp, cmd *command.Command, args [][]byte, proto int) ([]byte, bool) {
	h := handlers[cmd.FullName]
	hasUnsavedState := c.seq > c.durableSeq                 // a step can hold the reply until the write has returned
	isTickLate := now.Mono-c.lastTick > tickPeriod+stallMin // the next step may detect a stall and enter TILT
	if h.look == nil || hasUnsavedState || c.isExiting || isTickLate {
		return dst, false
	}
	if text := h.look(look{resptable.Table{Text: dst, Proto: proto}, c, max(now.Mono, c.now.Mono), args}); text != nil {
		return text, true
	}
	return dst, false
}

func (l look) masters() []byte {
	if !l.startList(len(l.c.masters)) {
		return nil
	}
	l.printer().masters()
	return l.Text
}

func (l look) master() []byte {
	if m := l.masterOrError(); m != nil {
		l.printer().master(m)
	}
	return l.Text
}

func (l look) replicas() []byte {
	m := l.masterOrError()
	if m == nil {
		return l.Text
	}
	if !l.startList(m.countAnnouncedReplicas(l.at)) {
		return nil
	}
	l.printer().replicas(m)
	return l.Text
}

func (l look) peers() []byte {
	m := l.masterOrError()
	if m == nil {
		return l.Text
	}
	if !l.startList(len(m.listedPeers(l.at))) {
		return nil
	}
	l.printer().peers(m)
	return l.Text
}

func (l look) quorum() []byte {
	if m := l.masterOrError(); m != nil {
		l.Value(l.c.quorumReply(m))
	}
	return l.Text
}

func (l look) myID() []byte {
	l.Value(resp.Str(l.c.myID))
	return l.Text
}

func (l look) role() []byte {
	if len(l.c.masters) > maxLookMasters {
		return nil
	}
	l.Value(l.c.roleReply())
	return l.Text
}

// printer returns a printer that writes directly into the reply.
func (l *look) printer() printer { return printer{&l.Table, l.c, l.at} }

// masterOrError returns the master that argument 2 names. If there is none, it appends the error reply and returns nil.
func (l *look) masterOrError() *master {
	m := l.c.byName[string(l.args[2])]
	if m == nil {
		l.Value(resp.Err(textNoMaster))
	}
	return m
}

// startList appends the header of a reply with n rows. It reports false instead if n exceeds maxLookRows.
func (l *look) startList(n int) bool {
	if n > maxLookRows {
		return false
	}
	l.ArrayHeader(n)
	return true
}

// countAnnouncedReplicas counts the replicas that SENTINEL REPLICAS shows. Look needs the number first, for the array header.
func (m *master) countAnnouncedReplicas(at time.Duration) (n int) {
	for _, r := range m.listedReplicas(at) {
		if r.isAnnounced() {
			n++
		}
	}
	return n
}

// info appends the sentinel section of INFO as a bulk string, in place, so that it allocates nothing.
func (l look) info() []byte {
	if len(l.c.masters) > maxLookMasters {
		return nil
	}
	return replies.EndBulk(l.c.appendInfoSection(replies.StartBulk(l.Text), l.at), len(l.Text))
}
