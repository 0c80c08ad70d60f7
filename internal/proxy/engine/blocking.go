package engine

import (
	"slices"
	"strings"

	"gosentinel/internal/proxy/catalog"
	"gosentinel/internal/wire/resp"
)

// blocking says how a command waits at the server.
type blocking uint8

const (
	notBlocking blocking = iota
	blocksForever
	blocksWithTimeout
	// blocksForNewEntries is XREAD with "$". Sent again, it would skip the entries added in between.
	blocksForNewEntries
	// blocksOpaquely is a module's or a newer command. The proxy knows neither its timeout nor its reply to one.
	blocksOpaquely
)

func (c *command) blocking() blocking {
	if c.Flags&catalog.Blocking == 0 {
		return notBlocking
	}
	at, stream := timeoutPosition(c.args), c.Name == "xread" || c.Name == "xreadgroup"
	switch {
	case at == 0 && stream:
		return notBlocking
	case at == 0:
		return blocksOpaquely
	case c.Name == "xread" && slices.ContainsFunc(c.args, func(arg []byte) bool { return string(arg) == "$" || string(arg) == "+" }):
		return blocksForNewEntries
	case timeoutMillis(c.args) == 0:
		return blocksForever
	}
	return blocksWithTimeout
}

// timeoutPosition returns the position of a blocking command's timeout, or 0.
func timeoutPosition(args [][]byte) int {
	switch strings.ToLower(excerpt(args[0])) {
	case "blpop", "brpop", "brpoplpush", "blmove", "bzpopmin", "bzpopmax":
		return len(args) - 1
	case "blmpop", "bzmpop":
		return min(1, len(args)-1)
	case "bzmove":
		return min(4, len(args)-1)
	case "blmovem":
		return min(5, len(args)-1)
	case "xread", "xreadgroup":
		if timeout := catalog.StreamTimeout(args); len(timeout) > 0 {
			return slices.IndexFunc(args, func(arg []byte) bool { return len(arg) > 0 && &arg[0] == &timeout[0] })
		}
	}
	return 0
}

// withNegativeTimeout returns a blocking command in a form that a server rejects when it executes it.
func withNegativeTimeout(raw []byte) []byte {
	args := resp.FirstWords(raw, len(raw))
	args[timeoutPosition(args)] = []byte("-1")
	return encode(args...)
}

// blocked returns the client's command that is waiting on c, or nil.
func (c *conn) blocked() *request {
	if c.owner == nil || c.idle() {
		return nil
	}
	r := c.pending[len(c.pending)-1]
	if r.session == nil || r.blocks == notBlocking || len(r.reply) > 0 || r.streamed {
		return nil
	}
	return r
}

// interrupted continues a blocking command that ended without a result because of a failover.
// A command that cannot be repeated returns null early.
//
// Rule: P-44, SY-3.
func (s *session) interrupted(r *request) {
	if s.sock.HungUp() {
		s.endBlocked(r)
		return
	}
	if r.blocks != blocksForever && r.blocks != blocksWithTimeout {
		r.complete(s.nullArray())
		return
	}
	r.discardReply()
	r.markForRetry()
	r.refusal, s.retrying = nil, true
}

// forgetUnblock makes an idle connection ordinary again once its CLIENT UNBLOCK has been executed.
// Until then, that command could end the next pop, whose null reply is therefore no timeout.
func (c *conn) forgetUnblock() {
	if c.idle() && c.unblockVia == nil {
		c.unblockSent = false
	}
}

// unblock ends a blocking command for a hot restart, and a blocking pop at shutdown and while writes are held so that the lease can be returned early. If
// the user may not send CLIENT UNBLOCK, the switchover waits until the lease expires. Closing the
// connection instead could lose an element that is pushed at the same moment.
func (c *conn) unblock() {
	r := c.blocked()
	if r == nil || r.blocks == blocksOpaquely || len(r.raw) > maxSharedRequest || c.serverID == "" || c.hungUp {
		return
	}
	holdsLease := r.writes && (c.upstream.Writes == WritesHeld || c.worker.finishing)
	if !holdsLease && !c.preventsTransfer() {
		return
	}
	if c.unblockVia != nil && c.unblockVia.sock.Open() {
		return // its reply can still arrive
	}
	through := c.pool.sharedConn(writeLane, false)
	if through == nil || through.awaitsPromotion {
		return
	}
	if !through.ready() {
		c.unblockAwaitsLogin = true
		through.ask(resp.AppendCommand(nil, "PING"), func([]byte) {
			c.unblockAwaitsLogin = false
			c.unblock()
		})
		return
	}
	c.unblockSent, c.unblockVia = true, through
	// CLIENT UNBLOCK crashes Redis 6.2 and 7.0 if a write pause has postponed the pop. The pause
	// postpones this harmless copy too, and with it the CLIENT UNBLOCK behind it.
	if r.writes {
		through.ask(withNegativeTimeout(r.raw), nil)
	}
	through.ask(resp.AppendCommand(nil, "CLIENT", "UNBLOCK", c.serverID), func(reply []byte) {
		if isError(reply) {
			c.unblockSent, c.serverID = false, ""
		}
		if c.unblockVia = nil; hasPrefix(reply, ":0") {
			c.unblock() // the server had not read the command yet
		}
	})
}

// retire closes a connection to a node that has left the topology. A blocked pop can move to the
// new master only if the old one replies that it has popped nothing, as it does when it is demoted.
// The proxy waits briefly for that reply, unless the old master is unresponsive; see checkResponse.
func (c *conn) retire() {
	r := c.blocked()
	isBlockedPop := r != nil && r.writes && r.blocks != blocksOpaquely && c.head == len(c.pending)-1
	if isBlockedPop && c.upstream.leaving() {
		c.closeSoon()
		return
	}
	c.lose()
}

// checkResponse sends a PING to a master whose writes have just been held, if a pop is blocked there.
// The master of a planned switchover replies before it is replaced. One whose host is lost does not,
// and its blocked clients can then reconnect without waiting for a reply to their pops.
//
// Rule: P-44.
func (u *upstream) checkResponse() {
	u.pingedAt = 0
	k := slices.IndexFunc(u.worker.conns, func(c *conn) bool {
		r := c.blocked()
		return c.upstream == u && r != nil && r.writes
	})
	if k < 0 {
		return
	}
	// On the write lane, the write pause of a switchover could postpone the PING.
	through := u.worker.conns[k].pool.sharedConn(readLane, false)
	if through == nil || through.lane != readLane {
		return
	}
	u.pingedAt = u.worker.now
	through.ask(resp.AppendCommand(nil, "PING"), nil)
}

// replacedWhileUnresponsive reports whether a former master has sent nothing since checkResponse.
// stallTime allows for one retransmission, which Linux makes after 200 ms. A wrong verdict closes
// a client whose pop could have moved, but neither repeats the pop nor loses an element: the
// proxy releases no element from a former master anyway.
func (u *upstream) replacedWhileUnresponsive() bool {
	if !u.retired || u.Writes != WritesHeld || u.pingedAt == 0 {
		return false
	}
	return u.worker.now >= u.pingedAt+stallTime
}

// poppedNothing reports whether the reply to r proves that a blocking command had no effect.
func (r *request) poppedNothing() bool {
	return r.blocks != notBlocking && r.blocks != blocksOpaquely && isNull(r.reply) && !r.streamed
}
