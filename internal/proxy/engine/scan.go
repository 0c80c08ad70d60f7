package engine

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/wire/resp"
)

// cursorPosition returns the position of a command's scan cursor, or 0.
func cursorPosition(c *command) int {
	at := 0
	switch c.Name {
	case "scan":
		at = 1
	case "hscan", "sscan", "zscan", "bless|scan":
		at = 2
	case "phscan": // the cursor of PHPATHSCAN is a path, which every server understands
		at = 3
	}
	if at >= len(c.args) {
		return 0
	}
	return at
}

// scansKeyspace reports whether a scan has to visit every shard of a cluster.
func scansKeyspace(c *command) bool { return c.Name == "scan" || c.Name == "bless|scan" }

// restartNoticeTime is how long the topology may take to show that a server has restarted.
const restartNoticeTime = 10 * time.Second

// cursorTag identifies the server process, because each one orders its keys differently.
func (u *upstream) cursorTag() string {
	if u.worker.now < u.unidentifiedUntil {
		return u.key() + "/after/" + u.Incarnation
	}
	return u.key() + "/" + cmp.Or(u.runID, u.Incarnation)
}

// noteRunID takes the reply to INFO on a connection that was opened after another one broke. A
// client can continue its scan before the topology shows that the server has restarted. If the user
// may not run INFO, only a surviving connection shows that it has not.
//
// Rule: P-49.
func (u *upstream) noteRunID(v resp.Value) {
	u.mayHaveRestarted = false
	if id, found := runIDOf(v); found {
		u.runID = id
	} else if !slices.ContainsFunc(u.worker.conns, func(c *conn) bool { return c.upstream == u && c.ready() }) {
		u.unidentifiedUntil = u.worker.now + restartNoticeTime
	}
}

// scan makes r continue a scan on the server that began it. A cursor means nothing to another
// server, so the cursors that clients see also identify the server. If that has changed, the scan
// starts again: SCAN may repeat elements, but must not miss any.
//
// Rule: P-49.
func (s *session) scan(r *request, c *command, at int) {
	number, err := strconv.ParseUint(string(c.args[at]), 10, 64)
	if err != nil {
		return // the server says what is wrong
	}
	if scansKeyspace(c) && s.sharded() {
		s.scanCluster(r, c, at, number)
		return
	}
	own := slots.ServerCursor(number)
	r.raw = withCursor(c, at, own)
	madeBy := func(u *upstream) bool { return slots.Masters{u.cursorTag()}.Recognizes(number) }
	if k := slices.IndexFunc(s.view().masters, madeBy); k >= 0 && s.endpoint == ReadOnly && own != 0 {
		r.target = s.view().masters[k] // a client's pool spreads one scan over several connections
	}
	r.finish = func(r *request) {
		editCursor(r, func(next uint64) uint64 {
			server := slots.Masters{r.conn.upstream.cursorTag()}
			switch {
			case own != 0 && !madeBy(r.conn.upstream):
				return server.Number(slots.Cursor{})
			case next == 0:
				return 0
			}
			return server.Number(slots.Cursor{Own: next})
		})
	}
}

// scanOrder returns the nodes in the order in which SCAN visits them, and tags that change with
// that order and with the owner of any slot. Targets of slot migrations come last, so that a key is
// found on the source or on the target, whenever it moves. A node that is both is visited twice.
//
// Rule: P-73.
func (v *view) scanOrder() ([]*upstream, slots.Masters) {
	nodes := slices.DeleteFunc(slices.Clone(v.masters), func(u *upstream) bool { return u.Importing && !u.Migrating })
	sources := len(nodes)
	for _, u := range v.upstreams {
		if u.Importing { // a new master is on standby until its first migration ends
			nodes = append(nodes, u)
		}
	}
	slices.SortFunc(nodes[sources:], func(a, b *upstream) int { return strings.Compare(a.ID, b.ID) })
	tags := make(slots.Masters, len(nodes))
	for i, u := range nodes {
		tags[i] = u.cursorTag() + "/" + strconv.FormatUint(v.topology.Layout(), 16)
		if i >= sources {
			tags[i] += "/importing"
		}
	}
	return nodes, tags
}

// scanCluster scans the nodes one after the other. It starts again when a slot migration begins or
// a slot changes its owner, because keys may have moved to a node that has already been scanned.
//
// Rule: P-73.
func (s *session) scanCluster(r *request, c *command, at int, number uint64) {
	v := s.view()
	if len(v.masters) == 0 {
		r.raw = withCursor(c, at, 0)
		r.finish = func(r *request) { editCursor(r, func(uint64) uint64 { return 1 }) } // an unknown cursor starts again
		return
	}
	nodes, tags := v.scanOrder()
	outdated := func() bool {
		_, current := v.scanOrder()
		return !slices.Equal(current, tags)
	}
	cursor, restart := tags.Cursor(number), tags.Number(slots.Cursor{})
	node := nodes[cursor.Place]
	r.raw, r.target, r.slot = withCursor(c, at, cursor.Own), node, node.FirstSlot
	r.finish = func(r *request) {
		editCursor(r, func(next uint64) uint64 {
			switch {
			case r.conn.upstream != node || outdated():
				return restart
			case next != 0:
				return tags.Number(slots.Cursor{Own: next, Place: cursor.Place})
			case cursor.Place+1 < len(tags):
				return tags.Number(slots.Cursor{Place: cursor.Place + 1})
			}
			// A whole scan can fit between two polls of the topology.
			s.awaitTopology(r, func() {
				if outdated() {
					editCursor(r, func(uint64) uint64 { return restart })
				}
			})
			return 0
		})
	}
}

// awaitTopology postpones the release of r until the view has all changes made so far, and then calls finish.
func (s *session) awaitTopology(r *request, finish func()) {
	r.suspend()
	s.worker.engine.options.Confirm(func() {
		s.worker.post(func(w *worker) {
			if r.session != nil {
				r.resume()
				finish()
				w.wake(s)
			}
		})
	})
}

func withCursor(c *command, at int, cursor uint64) []byte {
	args := slices.Clone(c.args)
	args[at] = strconv.AppendUint(nil, cursor, 10)
	return encode(args...)
}

// editCursor replaces the server's cursor in a successful reply.
func editCursor(r *request, replace func(next uint64) uint64) {
	lines := bytes.SplitN(r.reply, []byte("\r\n"), 4) // "*2", the cursor's length, the cursor, the elements
	if !hasPrefix(r.reply, "*2\r\n") || len(lines) < 4 {
		return
	}
	next, err := strconv.ParseUint(string(lines[2]), 10, 64)
	if err != nil || next > slots.MaxOwn {
		r.setReply([]byte("-ERR gosentinel: the server's scan cursor is too large for the proxy\r\n"))
		return
	}
	reply := resp.AppendBulk([]byte("*2\r\n"), strconv.FormatUint(replace(next), 10))
	r.reply = append(reply, lines[3]...)
}
