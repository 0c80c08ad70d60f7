package sim

import (
	"slices"
	"time"

	"gosentinel/internal/base/rng"
)

// Client writes to one master: to the address that a Sentinel told it, which it
// asks for again when a write fails or when it hears of a switch. Where there are
// no Sentinels it tries the instances in turn. It waits for each answer, however
// long that takes. Make it with AddClient.
type Client struct {
	w     *World
	rng   *rng.Rand
	group string
	host  *host
	every time.Duration
	of    *Node // the Sentinel it listens to
	to    Addr  // the zero Addr: it has to ask
	next  int   // the instance to try next, without Sentinels
	open  unanswered
	acked []ack
	tried int
	held  time.Duration // the longest that an answer took
}

// unanswered is a write that an instance has and has not answered; the zero
// unanswered is none.
type unanswered struct {
	id    uint64
	since time.Duration
	by    *Instance
	life  uint64 // of the instance: the connection ends with it
}

// ack is a write that an instance has acknowledged.
type ack struct {
	id   uint64
	at   time.Duration
	from *Instance
}

// AddClient makes a client on a host of its own that writes each so often.
func (w *World) AddClient(group, ip string, every time.Duration, seed uint64) *Client {
	c := &Client{w: w, rng: rng.New(seed), group: group, host: w.host(ip), every: every}
	w.clients = append(w.clients, c)
	w.after(every, c, 0)
	return c
}

// fire is the next write.
func (c *Client) fire(uint64) {
	c.w.after(c.every/2+c.rng.Duration(c.every), c, 0)
	if c.open.by != nil {
		if c.open.life == c.open.by.life {
			return
		}
		c.leave()
	}
	if c.to == (Addr{}) || len(c.w.nodes) > 0 && (c.of == nil || !c.of.up) {
		c.ask()
	}
	if c.to == (Addr{}) {
		return
	}
	c.tried++
	i := c.w.Instance(c.to)
	id := c.rng.Uint64()
	if i == nil || c.w.blocked(c.host, i.host) || c.w.blocked(i.host, c.host) {
		c.leave()
		return
	}
	c.open = unanswered{id, c.w.now, i, i.life}
	i.whenWritable(func() {
		if c.open.id == id {
			c.answered(i.Write(id))
		}
	})
}

// answered: a write was taken or refused.
func (c *Client) answered(taken bool) {
	o := c.open
	c.held = max(c.held, c.w.now-o.since)
	if !taken || c.w.blocked(o.by.host, c.host) {
		c.leave()
		return
	}
	c.acked = append(c.acked, ack{o.id, c.w.now, o.by})
	c.open = unanswered{}
}

// leave closes the connection. A write that has to wait ends with it.
func (c *Client) leave() { c.to, c.open = Addr{}, unanswered{} }

// ask asks some Sentinel in reach for the master, as GET-MASTER-ADDR-BY-NAME.
func (c *Client) ask() {
	w := c.w
	if len(w.nodes) == 0 {
		c.tryNext()
		return
	}
	n := w.nodes[c.rng.IntN(len(w.nodes))]
	if n.core == nil || n.paused || w.blocked(c.host, n.host) || w.blocked(n.host, c.host) {
		return
	}
	if at, ok := n.View(c.group); ok {
		c.of, c.to = n, Addr{w.meant(at.IP), at.Port}
	}
}

// tryNext takes the next instance of its master.
func (c *Client) tryNext() {
	for range c.w.insts {
		i := c.w.insts[c.next%len(c.w.insts)]
		if c.next++; i.opt.Group == c.group {
			c.to = i.addr
			return
		}
	}
}

// switched is what the Sentinel it listens to tells of a new master.
func (c *Client) switched(n *Node, group string) {
	if n == c.of && group == c.group && !c.w.blocked(n.host, c.host) {
		c.leave()
	}
}

// ClientWrites counts the writes that clients tried, those that were acknowledged,
// and of them those that the masters that n shows do not hold now: what
// asynchronous replication has lost. A master that n does not show, or that of no n,
// is where its client writes now.
func (w *World) ClientWrites(n *Node) (tried, acked, lost int) {
	for _, c := range w.clients {
		at := c.to
		if n != nil {
			if shown, ok := n.View(c.group); ok {
				at = shown
			}
		}
		held := map[uint64]bool{}
		if m := w.Instance(Addr{w.meant(at.IP), at.Port}); m != nil {
			for _, id := range m.writes {
				held[id] = true
			}
		}
		for _, a := range c.acked {
			if !held[a.id] {
				lost++
			}
		}
		tried, acked = tried+c.tried, acked+len(c.acked)
	}
	return tried, acked, lost
}

// LongestWrite is the longest that a client has waited for an answer, those that
// still wait included.
func (w *World) LongestWrite() (longest time.Duration) {
	for _, c := range w.clients {
		longest = max(longest, c.held)
		if c.open.by != nil {
			longest = max(longest, w.now-c.open.since)
		}
	}
	return longest
}

// keepWrites lets clients write for d in a healthy world, and fails if the master lacks a write that
// was acknowledged in that time. A failover that began earlier and still continues may lose some.
//
// Rule: I-11, B-703, B-740.
func (w *World) keepWrites(d time.Duration) {
	since := w.now
	w.check.inOrder = since
	claimed := map[*Instance]bool{} // by Sentinels that others have never met: they may meet in this time
	for _, i := range w.insts {
		claimed[i] = i.IsMaster() && w.claimed(i)
	}
	w.Run(d)
	for _, c := range w.clients {
		if w.check.begun[c.group] {
			continue
		}
		at := w.namedMost(c.group)
		m := w.Instance(at)
		for _, a := range c.acked {
			if a.at < since || m != nil && slices.Contains(m.writes, a.id) {
				continue
			}
			if !claimed[a.from] && !(a.from.IsMaster() && w.claimed(a.from)) {
				w.check.fail(at.String(), "I-11", "lost a write that %s acknowledged when all was in order", a.from.name)
			}
		}
	}
}
