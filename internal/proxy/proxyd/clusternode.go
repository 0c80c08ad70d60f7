package proxyd

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/rules/logins"
	"gosentinel/internal/sys/respio"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

const (
	// nodeTimeout is how long a node has for a reply, unless it is known to be slow.
	nodeTimeout = time.Second
	// pollSlack is how many times longer than the previous poll the next may take. A poll that arrives
	// late in one blocked turn of the server's event loop is much faster than one that waits for two.
	pollSlack = 4
)

// clusterNode is one address where a node of the cluster may be. Its goroutine asks; all but pause belongs to the loop.
type clusterNode struct {
	addr    string
	seed    bool // the settings name it
	end     context.CancelFunc
	ask     chan struct{}  // it is to be asked at once
	pause   atomic.Int64   // between two questions
	nodes   []cluster.Node // what it has said last
	heardAt time.Time      // when
	err     error          // why it says nothing more; nil = it does
	listed  time.Time      // when another last told of it
	runID   string         // of its process; empty if the ACL denies INFO

	pollsLink  bool          // the proxy has a read-only endpoint
	linked     bool          // it is a replica that is connected to its master
	linkErr    error         // why that is unknown
	polledAt   time.Duration // when the query that returned nodes was sent, on the clock of engine.Now
	migrations migrations
}

// migrations says whether a node is the target or the source of a slot migration, or a master without slots.
type migrations struct{ importing, migrating, awaitsSlots bool }

func parseMigrations(clusterNodes string) (migrations, error) {
	self, open, err := cluster.ParseSelf(clusterNodes)
	m := migrations{awaitsSlots: self.Master && !self.Owns()}
	for _, slot := range open {
		m.importing, m.migrating = m.importing || slot.Importing, m.migrating || !slot.Importing
	}
	return m, err
}

// id is that of the node that answers there, or "".
func (n *clusterNode) id() string {
	for i := range n.nodes {
		if n.nodes[i].Myself {
			return n.nodes[i].ID
		}
	}
	return ""
}

// liveness counts only timeouts and failed connection attempts. An error reply may concern just the
// proxy's own user, and a closed connection may come from CLIENT KILL.
//
// Rule: P-71.
func (n *clusterNode) liveness(downAfter time.Duration) engine.Liveness {
	var failure *net.OpError
	cannotConnect := errors.As(n.err, &failure) && failure.Op == "dial"
	switch {
	case !cannotConnect && !os.IsTimeout(n.err):
		return engine.Responding
	case time.Since(n.heardAt) > downAfter:
		return engine.Down
	}
	return engine.Unresponsive
}

// opinion is what the goroutine of a clusterNode tells the loop.
type opinion struct {
	from    *clusterNode
	nodes   []cluster.Node
	timeout time.Duration // cluster-node-timeout, if it has just been asked for
	err     error         // it does not answer
	runID   string

	linked     bool
	linkErr    error
	polledAt   time.Duration
	migrations migrations
}

// run asks n until ctx ends.
func (n *clusterNode) run(ctx context.Context, keys *keys, tell chan<- opinion) {
	timeout := nodeTimeout
	for ctx.Err() == nil {
		err := n.converse(ctx, keys, tell, timeout)
		timeout = nodeTimeout
		if os.IsTimeout(err) {
			timeout = engine.SlowServerTimeout // the node already counts as unresponsive
		}
		select {
		case tell <- opinion{from: n, err: err}:
		case <-ctx.Done():
		}
		n.rest(ctx)
	}
}

// rest waits until n is to be asked again.
func (n *clusterNode) rest(ctx context.Context) {
	select {
	case <-time.After(time.Duration(n.pause.Load())):
	case <-n.ask:
	case <-ctx.Done():
	}
}

// converse asks on one connection until that fails.
func (n *clusterNode) converse(ctx context.Context, keys *keys, tell chan<- opinion, timeout time.Duration) error {
	conn, err := keys.dial(ctx, n.addr, keys.now.Load().master, timeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	c := &asker{conn: conn, patience: timeout}
	var rejected error // the default user may still allow the queries
	if words := keys.login.Load().command(); words != nil {
		var v resp.Value
		if v, rejected = c.do(words...); c.broken {
			return rejected
		}
		if isWrongPassword(v) {
			rejected = loginError{rejected}
		}
	}
	o := opinion{from: n}
	if v, err := c.do("CONFIG", "GET", "cluster-node-timeout"); err == nil && len(v.Elems) == 2 { // a user may not be allowed to ask for it
		o.timeout = millisOf(v.Elems[1].Str)
	} else if c.broken {
		return err
	}
	if v, err := c.do("INFO", "server"); err == nil { // once is enough: a restart closes this connection
		o.runID = reply.InfoFields(v.Str)["run_id"]
	} else if c.broken {
		return err
	}
	for {
		if err := c.announce(keys); c.broken {
			return err
		}
		o.polledAt = engine.Now()
		v, err := c.do("CLUSTER", "NODES")
		if c.broken {
			return err
		}
		if err != nil {
			return cmp.Or(rejected, err)
		}
		if o.nodes, err = cluster.ParseNodes(v.Str); err != nil {
			return err
		}
		if o.migrations, err = parseMigrations(v.Str); err != nil {
			return err
		}
		fillOwnAddress(o.nodes, conn)
		o.linked, o.linkErr = false, nil
		self := cluster.Self(o.nodes)
		if n.pollsLink && self != nil && !self.Master {
			o.linked, o.linkErr = pollLink(c)
		}
		if c.broken {
			return o.linkErr
		}
		select {
		case tell <- o:
		case <-ctx.Done():
			return ctx.Err()
		}
		o.timeout = 0
		c.patience = min(max(nodeTimeout, pollSlack*(engine.Now()-o.polledAt)), engine.SlowServerTimeout)
		n.rest(ctx)
	}
}

// fillOwnAddress takes the address of the node at the other end of conn from that connection, if its reply has none.
func fillOwnAddress(nodes []cluster.Node, conn net.Conn) {
	for i := range nodes {
		if n := &nodes[i]; n.Myself && n.Addr.Port == 0 { // the node has not learned its own address yet
			if at, err := netip.ParseAddrPort(conn.RemoteAddr().String()); err == nil {
				n.Addr = replication.Addr{Host: at.Addr().String(), IP: at.Addr().String(), Port: int(at.Port())}
			}
		}
	}
}

// loginError is a node's rejection of the proxy's password.
type loginError struct{ error }

func isWrongPassword(v resp.Value) bool {
	return v.Kind == resp.Error && strings.HasPrefix(v.Str, "WRONGPASS")
}

// serverLogin is the proxy's own login to data servers. Connections that carry client commands
// never use it.
type serverLogin struct{ user, password string }

func (s *Settings) serverLogin() *serverLogin { return &serverLogin{s.ClusterUser, s.ClusterPassword} }

// command returns the AUTH command, or nil if there is no password.
func (l *serverLogin) command() []string {
	switch {
	case l == nil || l.password == "":
		return nil
	case l.user == "":
		return []string{"AUTH", l.password}
	}
	return []string{"AUTH", l.user, l.password}
}

// asker is a connection on which one question follows the answer to the last.
type asker struct {
	conn     net.Conn
	patience time.Duration  // for an answer
	replies  *respio.Reader // nil before the first exchange
	report   logins.Report  // in its name
	broken   bool           // it is of no use any more
}

func (c *asker) do(words ...string) (resp.Value, error) {
	return c.exchange(resp.AppendCommand(nil, words...))
}

// exchange sends requests, which may be none or several, and returns the next reply.
func (c *asker) exchange(requests []byte) (resp.Value, error) {
	c.broken = true
	if err := c.conn.SetDeadline(time.Now().Add(c.patience)); err != nil {
		return resp.Value{}, err
	}
	if _, err := c.conn.Write(requests); err != nil {
		return resp.Value{}, err
	}
	if c.replies == nil {
		c.replies = respio.NewReader(c.conn, resp.ReplyLimits())
	}
	v, err := c.replies.Next()
	if err != nil {
		return v, err
	}
	c.broken = false
	return respio.Check(v)
}
