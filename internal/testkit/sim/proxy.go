package sim

import (
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/base/rng"
	"gosentinel/internal/proxy/commit"
	"gosentinel/internal/proxy/guard"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
)

// leaseBell is the channel on which Sentinels tell holders of leases to ask again.
const leaseBell = "__gosentinel__:lease"

// Proxy forwards writes to the master of one group, under the leases of a real Guard. It models a
// proxy as the Sentinels and servers see it: a client that writes continuously, and acknowledges what
// the Guard allows. Create it with AddProxy.
type Proxy struct {
	proc
	group string
	guard *guard.Guard
	rng   *rng.Rand
	rate  int64 // what its clock makes of a thousand

	supportsSync    bool // see AddSyncProxy
	queriesReplicas bool // otherwise it cannot reach them, and each read needs a barrier
	onlyReads       bool
	recordText      string
	record          syncrep.Record
	lineage         commit.Lineage
	retryAt         time.Duration // see retryBarrier

	sources []*source
	sendAt  time.Duration // when the last thing that it has to send leaves
	seeAt   time.Duration // when the last Lease is gone by
	tickDue time.Duration
	lease   guard.Lease // that is gone by
	backend *backend
	kept    []kept // replies that must not be forwarded yet

	undercountedAt time.Duration // when it last knew of too few Sentinels for its leases to block an election

	Acked   int           // writes
	ackedAt time.Duration // when the last was
	longest time.Duration // between two of them
	onAck   func(ack)     // may be nil
}

// source is a connection to a Sentinel.
type source struct {
	of       *Node
	c        *conn
	up       bool
	own      string        // where an original has the master
	looks    []resp.Value  // its replies to guard.ObserveCommands so far
	heardAt  time.Duration // when anything last came from there
	voters   int           // how many voters it last reported
	votersAt time.Duration
}

// backend is a connection to the master of one configuration.
type backend struct {
	route guard.Route
	c     *conn
	up    bool
	open  int           // writes that wait for their reply
	since time.Duration // when it last had none, or a reply came

	barrier barrier
}

type kept struct {
	id    uint64
	route guard.Route
}

// proxyLease is how long a proxy asks for (P-21).
const proxyLease = 250 * time.Millisecond

// backendPatience is how long a proxy waits for an answer of the master.
const backendPatience = 2 * time.Second

// AddProxy makes a proxy on a host of its own, before the masters of a group.
func (w *World) AddProxy(group, ip string, seed uint64) *Proxy {
	p := &Proxy{group: group, rng: rng.New(seed), ackedAt: w.now}
	p.proc = proc{w: w, self: p, host: w.host(ip), addr: Addr{ip, 6379}, name: "proxy-" + ip, up: true}
	p.rate = 981 + int64(p.rng.IntN(40))
	p.guard = guard.New(p.clock(), proxyLease)
	for _, n := range w.nodes {
		s := &source{of: n}
		p.sources = append(p.sources, s)
		p.dialSentinel(s)
	}
	w.proxies = append(w.proxies, p)
	w.after(0, p, 0)
	return p
}

// Proxies are all proxies in the order of their making.
func (w *World) Proxies() []*Proxy { return w.proxies }

// Addr is where p listens.
func (p *Proxy) Addr() Addr { return p.addr }

// TakePause returns the longest time in which p has acknowledged nothing, including a pause that has
// not ended, and restarts the measurement.
func (p *Proxy) TakePause() time.Duration {
	pause := max(p.longest, p.w.now-p.ackedAt)
	p.longest = 0
	return pause
}

// Master is the address that p writes to, zero while it has no lease.
func (p *Proxy) Master() Addr {
	if !p.leases() {
		return Addr{}
	}
	return parseAddr(p.lease.Route.Addr)
}

// clock is its own: it runs up to a fiftieth faster or slower than that of Sentinels.
func (p *Proxy) clock() time.Duration { return p.w.now * time.Duration(p.rate) / 1000 }

func (p *Proxy) dialSentinel(s *source) {
	s.up, s.looks, s.c = false, nil, p.w.dial(p, s.of.addr, time.Second)
	s.c.ends[0].user = s
}

func (p *Proxy) die() {}

// fire is the next write.
func (p *Proxy) fire(uint64) {
	p.w.after(5*time.Millisecond+p.rng.Duration(30*time.Millisecond), p, 0)
	p.do(p.write)
}

// stall is how long this process takes for something that takes no time, mostly.
func (p *Proxy) stall() time.Duration {
	if p.rng.Chance(0.02) {
		return p.rng.Duration(100 * time.Millisecond)
	}
	return p.rng.Duration(200 * time.Microsecond)
}

// step gives the Guard one input and does what it says.
func (p *Proxy) step(in guard.Input) {
	p.countVoters()
	for _, a := range p.guard.Step(p.clock(), in) {
		switch a := a.(type) {
		case guard.Request:
			p.ask(a.Source, a.Serial, a.Duration, false)
		case guard.Release:
			p.ask(a.Source, a.Serial, 0, true)
		case guard.Publish:
			p.seeAt = max(p.seeAt, p.w.now+p.stall())
			p.w.At(p.seeAt, func() { p.do(func() { p.see(a.Lease) }) })
		}
	}
	// Its clock may be slow: it wakes when that says so.
	due := max(p.w.now+minTick, p.guard.NextDeadline()*1000/time.Duration(p.rate)+1)
	if p.tickDue <= p.w.now || due < p.tickDue {
		p.tickDue = due
		p.w.At(due, func() {
			p.do(func() {
				if p.clock() >= p.guard.NextDeadline() {
					p.step(guard.Tick{})
				}
			})
		})
	}
}

// ask sends one SENTINEL LEASE, or what an original is asked, in the order in which they were meant.
func (p *Proxy) ask(name string, serial int64, length time.Duration, release bool) {
	k := slices.IndexFunc(p.sources, func(s *source) bool { return s.of.name == name })
	s := p.sources[k]
	c := s.c
	p.sendAt = max(p.sendAt, p.w.now+p.stall())
	requests := [][]string{guard.LeaseCommand(p.name, serial, length, release, p.group)}
	if s.of.opt.Original {
		requests = guard.ObserveCommands(p.group, s.own)
	}
	if s.of.opt.Original && release {
		return // it has promised nothing
	}
	p.w.At(p.sendAt, func() {
		for _, r := range requests {
			c.send(0, msg{kind: msgRequest, tag: sentinel.Tag(serial), cmds: [][]string{r}})
		}
	})
}

// see goes by another Lease.
func (p *Proxy) see(l guard.Lease) {
	p.lease = l
	p.followRecord()
	waiting := p.kept
	p.kept = nil
	for _, k := range waiting {
		p.pass(k)
	}
	p.release()
	p.confirm()
}

// confirm tells the Guard that nothing goes by an earlier Lease any more.
func (p *Proxy) confirm() {
	p.step(guard.Applied{Round: p.lease.Round, Drained: p.backend == nil || p.backend.open == 0})
}

// write sends one write, if the Lease lets it.
func (p *Proxy) write() {
	p.step(guard.WriteWanted{})
	if !p.lease.CanSend || p.clock() >= p.lease.Until {
		return
	}
	if p.backend == nil || p.backend.route != p.lease.Route {
		p.connect()
	}
	b := p.backend
	if b != nil && b.open == 0 {
		b.since = p.w.now
	}
	switch {
	case b == nil || !b.up:
	case p.w.now-b.since > backendPatience:
		p.leave() // the connection may be dead without any error
	case p.supportsSync:
		p.sendOperation(b)
	default:
		b.open++
		id := p.rng.Uint64()
		b.c.send(0, msg{kind: msgRequest, tag: sentinel.Tag(id), cmds: [][]string{{"SET", "k", strconv.FormatUint(id, 10)}}})
	}
}

// connect opens a connection to the master of the route.
func (p *Proxy) connect() {
	p.leave()
	at := parseAddr(p.lease.Route.Addr)
	p.backend = &backend{route: p.lease.Route, c: p.w.dial(p, Addr{p.w.meant(at.IP), at.Port}, time.Second)}
	p.backend.c.ends[0].user = p.backend
	p.backend.barrier.Follow(&p.record)
}

func (p *Proxy) leave() {
	if p.backend != nil {
		p.backend.c.hangup(0)
		if c := p.backend.barrier.c; c != nil {
			c.hangup(0)
		}
		for _, l := range p.backend.barrier.replicas {
			if l.c != nil {
				l.c.hangup(0)
			}
		}
		p.backend = nil
	}
}

// pass acknowledges a write, keeps its reply, or gives it up: who wrote it cannot know.
//
// Rule: P-35.
func (p *Proxy) pass(k kept) {
	switch {
	case k.route != p.lease.Route:
	case p.clock() < p.lease.Until:
		p.Acked++
		p.longest = max(p.longest, p.w.now-p.ackedAt)
		p.ackedAt = p.w.now
		p.w.check.passedOn(p, k)
		if p.onAck != nil {
			p.onAck(ack{id: k.id, at: p.w.now})
		}
	default:
		p.kept = append(p.kept, k)
	}
}

func (p *Proxy) handle(c *conn, _ int, m msg) {
	switch user := c.ends[0].user.(type) {
	case *source:
		if user.c == c {
			p.fromSentinel(user, &m)
		}
	case *backend:
		if p.backend == user {
			p.fromMaster(user, &m)
		}
	case *barrier:
		if p.backend != nil && &p.backend.barrier == user && user.c == c {
			p.fromBarrier(user, &m)
		}
	case *replicaLine:
		if p.backend != nil && slices.Contains(p.backend.barrier.replicas, user) && user.c == c {
			p.fromReplica(&p.backend.barrier, user, &m)
		}
	}
}

func (p *Proxy) fromSentinel(s *source, m *msg) {
	s.heardAt = p.w.now
	switch m.kind {
	case msgUp:
		s.up = true
		s.c.send(0, msg{kind: msgRequest, cmds: [][]string{{"SUBSCRIBE", leaseBell}}})
		p.step(guard.Connected{Source: s.of.name})
	case msgRefused, msgDown:
		if s.up {
			p.step(guard.Disconnected{Source: s.of.name})
		}
		s.up = false
		p.w.after(100*time.Millisecond, call(func() { p.do(func() { p.dialSentinel(s) }) }), 0)
	case msgPush:
		if m.text == p.group {
			p.step(guard.Notified{Source: s.of.name})
		}
	case msgReply:
		switch {
		case s.of.opt.Original:
			p.look(s, m)
		case m.value.Kind == resp.Array:
			in := guard.ParseLeaseReply(s.of.name, int64(m.tag), m.value)
			s.voters, s.votersAt = in.Voters, p.w.now
			p.step(in)
		}
	}
}

// look takes an answer of an original. What it tells counts when all have come.
func (p *Proxy) look(s *source, m *msg) {
	if s.looks = append(s.looks, m.value); len(s.looks) < len(guard.ObserveCommands(p.group, "")) {
		return
	}
	var in guard.Observation
	in, s.own = guard.ParseObservation(s.of.name, int64(m.tag), s.of.ID(), s.own, s.looks)
	s.looks = nil
	if !in.Switching {
		s.voters, s.votersAt = in.Voters, p.w.now
	}
	p.step(in)
}

func (p *Proxy) fromMaster(b *backend, m *msg) {
	switch m.kind {
	case msgUp:
		b.up = true
	case msgRefused, msgDown:
		p.leave()
		p.confirm()
	case msgReply:
		if p.supportsSync {
			p.holdReply(b, m)
			return
		}
		// Read now, and judged by a clock that is read a little later.
		k := kept{uint64(m.tag), b.route}
		executed := m.value.Kind == resp.Simple
		p.w.after(p.stall(), call(func() {
			p.do(func() {
				if executed {
					p.pass(k)
				}
				if p.backend != b {
					return
				}
				b.open--
				b.since = p.w.now
				if !executed {
					p.leave()
				}
				if !p.lease.CanSend {
					p.confirm()
				}
			})
		}), 0)
	}
}
