package router

import (
	"slices"
	"time"

	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/resp"
)

const (
	connectTimeout = time.Second // as Sentinels have it for an instance nearby
	openingMost    = 32          // connections that are being made at a time
	idleKept       = 8           // connections to a node that stay however long nobody uses them
	idleTime       = 30 * time.Second
	retryFirst     = 20 * time.Millisecond // after a node that refuses, doubled each time
	retryMost      = 500 * time.Millisecond
)

// node is a Node with the connections of one reactor.
type node struct {
	Node
	r        *reactor
	idle     []*backend // the one that was used last is the last
	shared   []*backend // one of each identity
	gone     bool       // it belongs to the cluster no more
	noReset  bool       // it has refused RESET, so new clients need new connections
	promoted bool       // a MOVED reply named it as an owner, and the view does not show that yet
	retryAt  time.Duration
	retryGap time.Duration
}

// adopt goes by another View from now on.
//
// Rule: P-70, P-74.
func (r *reactor) adopt(v *View) {
	former := r.nodes
	r.nodes = make([]*node, len(v.Nodes))
	for i := range v.Nodes {
		now := &v.Nodes[i]
		k := slices.IndexFunc(former, func(n *node) bool { return n.ID == now.ID && n.Addr == now.Addr })
		if k < 0 {
			r.nodes[i] = &node{r: r}
		} else {
			r.nodes[i] = former[k]
		}
		r.nodes[i].Node = *now
		r.nodes[i].promoted = r.nodes[i].promoted && now.Lowest < 0
	}
	for _, n := range former {
		if n.gone = !slices.Contains(r.nodes, n); n.gone {
			n.closeIdle()
		}
	}
	if r.view == nil || r.view.Owners != v.Owners {
		r.routes++
	}
	r.view, r.changed = v, true
	r.Each(func(p sockets.Handler) {
		if b, ok := p.(*backend); ok && b.node.Held && b.node.Lowest < 0 {
			b.broken() // another one has its slots: what it would answer now is void
		}
	})
}

// owner is the node that has a slot, or nil.
func (r *reactor) owner(slot int) *node {
	if r.view == nil || r.view.Owners[slot] < 0 {
		return nil
	}
	return r.nodes[r.view.Owners[slot]]
}

// anyMaster is a node for what every master can answer: n, or another one if that does not answer.
//
// Rule: P-71.
func (r *reactor) anyMaster(n *node) *node {
	answers := func(n *node) bool { return n.Lowest >= 0 && !n.Held && n.retryGap == 0 }
	if n != nil && answers(n) {
		return n
	}
	if k := slices.IndexFunc(r.nodes, answers); k >= 0 {
		return r.nodes[k]
	}
	return n
}

// connect gives a connection for a call, which may be being made still, or nil if that has to wait. What a client
// asks of one node goes one way, so that it is executed in his order. But what is sent when its turn has come must not be
// behind others there: their answers have to wait for its own.
func (n *node) connect(c *call) *backend {
	s := c.s
	if c.confirms { // messages must not come between the answers to something else
		if b := s.listener; b != nil && b.identity != s.identity && !s.subscribed() {
			b.close() // it was opened before the client sent RESET
		}
		if s.listener == nil {
			if s.listener = n.take(s); s.listener != nil {
				s.listener.s = s
			}
		}
		return s.listener
	}
	for _, b := range s.own {
		if b.node == n && b.identity == s.identity && (b.idles() || !c.late) {
			return b
		}
	}
	if s.shares(c) {
		if b := n.share(s); b == nil || !n.noReset || !b.staleFor(s) {
			return b
		}
	}
	b := n.take(s)
	if b == nil {
		return nil
	}
	b.s = s
	s.own = append(s.own, b)
	return b
}

// share gives the connection that all of an identity use who wait for each answer.
func (n *node) share(s *session) *backend {
	for _, b := range n.shared {
		if b.identity == s.identity {
			return b
		}
	}
	b := n.take(s)
	if b == nil {
		return nil
	}
	b.shared = true
	n.shared = append(n.shared, b)
	return b
}

// take gives an idle connection, or a new one, which nobody can use yet.
func (n *node) take(s *session) *backend {
	for k := len(n.idle) - 1; k >= 0; k-- {
		if b := n.idle[k]; b.identity == s.identity {
			if n.noReset && b.staleFor(s) {
				b.close() // the new one replaces it, so that the pool does not grow
				break
			}
			n.idle = slices.Delete(n.idle, k, k+1)
			return b
		}
	}
	return n.open(s.identity)
}

// open makes a connection, or gives nil if that has to wait.
//
// Rule: P-57.
func (n *node) open(as identity) *backend {
	r := n.r
	if r.opening >= openingMost || r.now < n.retryAt || !n.Addr.IsValid() {
		return nil
	}
	sock, err := r.p.options.Dial(n.Addr)
	if err != nil {
		n.backOff()
		return nil
	}
	b := &backend{r: r, node: n, sock: sock, identity: as, since: r.now, newAt: r.now}
	if b.place, err = r.Add(b); err != nil {
		sock.Close()
		n.backOff()
		return nil
	}
	b.connecting = true
	r.opening++
	var greeting []byte
	if as.login != "" {
		greeting = append(greeting, as.login...)
		b.greets++
	}
	if as.proto == 3 {
		greeting = resp.AppendCommand(greeting, "HELLO", "3")
		b.greets++
	}
	b.greets++
	r.Write(&b.sock, resp.AppendCommand(greeting, "PING"))
	return b
}

// backOff has nobody try for a while.
//
// Rule: P-57.
func (n *node) backOff() {
	n.retryGap = min(max(retryFirst, 2*n.retryGap), retryMost)
	n.retryAt = n.r.now + n.retryGap
	n.r.p.options.Wanted()
}

// closeIdle has nobody use a connection that may have ended.
func (n *node) closeIdle() {
	for len(n.idle) > 0 {
		n.idle[0].close()
	}
}

// sweep ends connections that nobody has used for a while.
func (n *node) sweep() {
	for len(n.idle) > idleKept && n.r.now >= n.idle[0].since+idleTime {
		n.idle[0].close()
	}
	for k := len(n.shared) - 1; k >= 0; k-- {
		if b := n.shared[k]; b.idles() && !b.connecting && n.r.now >= b.since+idleTime {
			b.close()
		}
	}
}
