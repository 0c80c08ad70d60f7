package engine

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/rules/blocked"
	"gosentinel/internal/sys/platform"
	"gosentinel/internal/wire/resp"
)

const connectTimeout = time.Second

// SlowServerTimeout is how long a server that is known to be slow has for a reply. It covers a few
// turns of an event loop that waits for a slow fsync in each.
const SlowServerTimeout = 8 * time.Second

// rejection is a server's reason for turning a connection down, where waiting would not help.
type rejection struct {
	reply string
	// fatal says that the server refused the user, database, protocol or modes, so that a client
	// that already has them cannot continue.
	fatal bool
	// command is the name of the command that the server refused, in lowercase.
	command string
}

// answers reports whether a server would have given the same error to r on a direct connection.
//
// Rule: P-121.
func (why *rejection) answers(r *request) bool {
	switch {
	case strings.HasPrefix(why.reply, "-NOAUTH "):
		return !r.session.authenticated // a server lets a connection continue once it has admitted it
	case r.identity == nil:
		return false
	case why.command == "auth":
		return r.login // otherwise it is the client's earlier password that no longer works
	}
	return commandName(r.raw) == why.command
}

func commandName(raw []byte) string { return strings.ToLower(string(resp.FirstWords(raw, 1)[0])) }

// open starts a connection, or returns nil if that has to wait. With duringBusy the connection is
// usable even though a running script keeps the server from completing the handshake.
//
// Rule: P-14, P-43, P-57.
func (p *pool) open(l lane, duringBusy bool) *conn {
	u := p.upstream
	w := u.worker
	// While a server fails, one attempt at a time is enough to see it recover.
	backingOff := w.now < u.retryAt || u.lastError != "" && u.pace.handshakes > 0
	if backingOff && !(duringBusy && strings.HasPrefix(u.rejection, "-BUSY ")) || !u.Addr.IsValid() || u.pace.handshakes >= maxConnecting {
		return nil
	}
	if l == dedicated && !duringBusy && !u.pace.admitsDedicated(w.now, cmp.Or(u.roundTrip, w.views[u.endpoint].roundTrip)) {
		return nil
	}
	sock, err := w.engine.options.Dial(u.Addr)
	if sockets.IsNoRoute(err) {
		u.outage.observe(w.now)
	}
	if err != nil {
		u.noteUnreachable()
		u.failed(err.Error(), "")
		return nil
	}
	if l == barrierLane {
		sock.FailFast() // every client waits for this connection, and replacing it loses nothing
	}
	c := p.register(sock, l)
	if c == nil {
		return nil
	}
	c.connecting, c.isRetry = true, u.lastError != ""
	c.handshake = u.pace.begin(w.now, l)
	w.connecting++
	c.changeIdentity(identity{}, p.identity, duringBusy)
	c.verify(duringBusy)
	return c
}

// overdue reports whether the handshake has exceeded connectTimeout.
func (c *conn) overdue() bool { return c.connecting && c.worker.now >= c.progressAt+connectTimeout }

// timeOutHandshake makes the node count as unavailable. The attempt stays open if the server may only be slow.
//
// Rule: P-57.
func (c *conn) timeOutHandshake() {
	limit := connectTimeout
	switch {
	case !c.sock.Connected():
		c.upstream.outage.observe(c.worker.now)
		c.upstream.noteUnreachable()
	case c.isRetry:
		limit = SlowServerTimeout // a server that is always this slow could otherwise never be used
	case c.sock.Secure():
		limit = SlowServerTimeout // the server does the work of an abandoned handshake too, so a retry would double its load
	}
	if c.worker.now < c.progressAt+limit {
		c.upstream.avoidUntil = c.worker.now + avoidTime
		c.worker.outdated = true
		return
	}
	c.fail("no reply within "+limit.String(), "")
}

// endHandshake is called once for each connection that open has returned.
func (c *conn) endHandshake() {
	c.connecting = false
	c.worker.connecting--
	c.upstream.pace.end(c.worker.now, c.handshake)
}

// measureHandshake passes the duration of a successful handshake to the pace.
func (c *conn) measureHandshake() {
	w, u := c.worker, c.upstream
	u.roundTrip = platform.MinRoundTrip(c.sock.Descriptor())
	if !u.isMember {
		w.views[u.endpoint].roundTrip = u.roundTrip
	}
	u.pace.succeeded(w.now, u.roundTrip, c.handshake, w.random)
}

func (u *upstream) hasOverdueHandshake() bool {
	return slices.ContainsFunc(u.worker.conns, func(c *conn) bool { return c.upstream == u && c.overdue() })
}

func (p *pool) register(sock sockets.Socket, l lane) *conn {
	u := p.upstream
	w := u.worker
	c := &conn{sock: sock, worker: w, upstream: u, addr: u.Addr, lane: l, openedAt: w.tick(), progressAt: w.now, usedAt: w.now, index: len(w.conns)}
	var err error
	if c.place, err = w.loop.Add(c); err != nil {
		sock.Close()
		u.failed(err.Error(), "")
		return nil
	}
	w.conns = append(w.conns, c)
	w.stats.ServerConnections++
	u.conns++
	p.add(c)
	return c
}

// expect sends a command whose reply must arrive before a client may use c. The server would
// execute a pipelined command even if this one failed, and as the wrong user.
func (c *conn) expect(raw []byte, check func(reply []byte)) {
	c.setup++
	c.ask(raw, func(reply []byte) {
		if check(reply); !c.sock.Open() {
			return
		}
		if c.setup--; c.setup > 0 {
			return
		}
		if c.connecting {
			c.endHandshake()
			c.measureHandshake()
			c.upstream.connected()
			if c.lane != barrierLane && !c.upstream.isMember { // those have the proxy's own login
				c.worker.noteLogin(c.pool.identity.login)
			}
		}
		c.worker.changed = true
	})
}

// require is expect for a command that changes the connection's state and must succeed.
func (c *conn) require(raw []byte, duringBusy bool) {
	c.expect(raw, func(reply []byte) {
		if hasPrefix(reply, replyQueued) {
			c.fail("unexpected reply +QUEUED", "")
		} else if isError(reply) && !c.commonFailure(reply, duringBusy) {
			c.reject(&rejection{reply: string(reply), fatal: true, command: commandName(raw)})
		}
	})
}

func (c *conn) changeIdentity(from, to identity, duringBusy bool) {
	if to.login != from.login {
		c.require([]byte(to.login), duringBusy)
	}
	if to.resp3 != from.resp3 {
		c.require(resp.AppendCommand(nil, "HELLO", to.protocolVersion()), duringBusy)
	}
	if to.db != from.db {
		c.require(resp.AppendCommand(nil, "SELECT", strconv.Itoa(to.db)), duringBusy)
	}
}

func (id identity) protocolVersion() string {
	if id.resp3 {
		return "3"
	}
	return "2"
}

// verify checks that the server is the one that the topology means. A check that the user's ACL
// denies is skipped.
func (c *conn) verify(duringBusy bool) {
	u := c.upstream
	if c.lane == barrierLane && !c.connecting {
		return // each barrier checks the server
	}
	check := func(wrong func(v resp.Value) string, args ...string) {
		c.expect(resp.AppendCommand(nil, args...), func(reply []byte) {
			if isError(reply) && c.commonFailure(reply, duringBusy) {
				return
			}
			if reason := wrong(parse(reply)); reason != "" {
				c.fail(reason, "")
			}
		})
	}
	if u.RequireMaster {
		check(c.checkRole, "ROLE")
	}
	if noting := c.connecting && u.mayHaveRestarted && u.Incarnation != ""; noting || len(u.RunIDs) > 0 {
		check(func(v resp.Value) string {
			reason := u.wrongRunID(v)
			if noting && reason == "" {
				u.noteRunID(v)
			}
			return reason
		}, "INFO", "server")
	}
	if u.ClusterID != "" {
		check(u.wrongClusterID, "CLUSTER", "MYID")
	}
	if u.ClusterID != "" && u.endpoint == ReadOnly && c.connecting {
		check(func(resp.Value) string { return "" }, "READONLY") // without it, a replica redirects each read
	}
	if c.lane == dedicated && c.connecting {
		check(c.noteServerID, "CLIENT", "ID")
		// The name keeps a switchover from closing the connection (G-38). Unlike CLIENT SETNAME, HELLO needs no permission.
		check(func(resp.Value) string { return "" }, "HELLO", c.pool.identity.protocolVersion(), "SETNAME", blocked.ProxyName)
	} else if !u.RequireMaster && u.ClusterID == "" && !u.isMember {
		check(func(resp.Value) string { return "" }, "PING")
	}
}

// checkRole returns why c must close. A new TLS connection to a replica stays open for some time,
// because a restarted master is one while it loads its data, and the retries of a fleet would slow that down.
//
// Rule: P-57.
func (c *conn) checkRole(v resp.Value) string {
	if len(v.Elems) == 0 || v.Elems[0].Str == "master" {
		return ""
	}
	reason := "the server's role is " + v.Elems[0].Str + ", not master"
	if !c.connecting || !c.sock.Secure() || c.isOptional() || c.worker.now >= c.usedAt+SlowServerTimeout {
		return reason
	}
	c.upstream.failed(reason, "")
	c.awaitsPromotion = true
	c.setup++
	return ""
}

// recheckRole continues such a handshake when the next connection attempt would be due.
func (c *conn) recheckRole() {
	if !c.awaitsPromotion || !c.idle() || c.worker.now < c.upstream.retryAt {
		return
	}
	c.awaitsPromotion = false
	c.handshake.beganAt += c.worker.now - c.progressAt // the wait is no sign of load
	c.setup--
	c.verify(false)
}

func runIDOf(info resp.Value) (id string, found bool) {
	_, rest, found := strings.Cut(info.Str, "\nrun_id:")
	id, _, _ = strings.Cut(rest, "\r")
	return id, found
}

func (u *upstream) wrongRunID(v resp.Value) string {
	// A replica's offset confirms reads, so its check is never skipped.
	if id, found := runIDOf(v); (found || u.isMember) && len(u.RunIDs) > 0 && !slices.Contains(u.RunIDs, id) {
		return "the server's run ID " + id + " is not the one that the Sentinels report"
	}
	return ""
}

func (u *upstream) wrongClusterID(v resp.Value) string {
	switch {
	case v.Kind == resp.Error && strings.Contains(v.Str, "cluster support disabled"):
		return "the server is not a cluster node"
	case v.Kind != resp.Error && v.Str != u.ClusterID:
		return "the server's node ID is not " + u.ClusterID
	}
	return ""
}

func (c *conn) noteServerID(v resp.Value) string {
	if v.Kind == resp.Integer {
		c.serverID = strconv.FormatInt(v.Int, 10)
	}
	return ""
}

// commonFailure handles the errors that any command of a handshake can get, and reports whether
// reply is one of them.
func (c *conn) commonFailure(reply []byte, duringBusy bool) bool {
	text := string(bytes.TrimSpace(reply[1:]))
	switch {
	case hasPrefix(reply, "-ERR max number of clients"), hasPrefix(reply, "-DENIED "):
		c.fail(text, string(reply))
	case hasPrefix(reply, "-LOADING "), hasPrefix(reply, "-MASTERDOWN "):
		c.fail(text, "")
	case hasPrefix(reply, "-BUSY ") && duringBusy:
		c.tainted, c.unverified = true, true
	case hasPrefix(reply, "-BUSY "):
		c.fail(text, string(reply))
	case hasPrefix(reply, "-NOAUTH "):
		c.upstream.closedAt, c.upstream.closedTime = c.worker.tick(), c.worker.now
		c.reject(&rejection{reply: string(reply)})
	default:
		return false
	}
	return true
}

// fail closes a connection that shows that the node is unavailable.
func (c *conn) fail(reason, rejection string) {
	if !c.isOptional() {
		c.upstream.failed(reason, rejection)
	}
	c.lose()
}

// reject closes a connection and passes the reason to the requests that wait for it.
func (c *conn) reject(why *rejection) {
	c.rejection = why
	c.lose()
}

// configure gives a dedicated connection its owner's identity and modes. It returns false if
// that needs commands whose replies have yet to arrive. With duringBusy, a mode that gets BUSY
// leaves c unverified, so that the next ordinary request replaces it.
func (c *conn) configure(duringBusy bool) bool {
	s := c.owner
	if from := c.pool.identity; from != s.identity {
		c.pool.remove(c)
		c.upstream.poolFor(s.identity).add(c)
		c.changeIdentity(from, s.identity, false)
	}
	if s.state != nil {
		for ; c.modes < len(s.state.modes); c.modes++ {
			c.require([]byte(s.state.modes[c.modes]), duringBusy)
		}
	}
	return c.ready()
}
