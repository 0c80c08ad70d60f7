package sim

import (
	"slices"
	"time"
)

// race is the last election that a replica stood in. It outlives its end, as that of the
// server does: one that was won counts once more if a person orders another within
// the time that it was given, and then has an epoch that has passed.
type race struct {
	begun  bool
	at     time.Duration // when it asks for votes
	rank   int
	asked  bool
	epoch  uint64
	voters []string
}

// manual is a CLUSTER FAILOVER, at the replica and at its master. The zero manual is
// none.
type manual struct {
	until time.Duration
	to    string // at the master: the replica for which writes are held back
	told  bool   // at the replica: its master has said how far it must come, …
	goal  int64  // … which is here
	ready bool
}

const (
	manualFor  = 5 * time.Second // after which a CLUSTER FAILOVER is given up
	validity   = 10              // cluster-replica-validity-factor
	rankDelay  = time.Second
	shortDelay = 500 * time.Millisecond
)

func (b *member) inManual() bool { return b.i.w.now < b.manual.until }

// holdsWrites reports whether a master has its clients wait while a replica takes over.
func (b *member) holdsWrites() bool { return b.manual.to != "" && b.inManual() }

// learnRole takes what a node says it is.
func (b *member) learnRole(p *peer, k *packet) {
	was := p.master
	p.master = k.from.master
	owner := p
	if p.master == "" {
		p.epoch = max(p.epoch, k.from.epoch)
		b.claimed(p, k.from.slots)
		b.settleEpochs(p)
	} else {
		if was == "" {
			p.slots = 0
		}
		owner = b.peer(p.master)
	}
	if owner == nil {
		return
	}
	// Who claims what another one owns under a higher epoch is told.
	for k2 := range b.of.opt.Shards {
		o := b.owner(k2)
		if k.from.slots.has(k2) && o != nil && o != owner && o.epoch > k.from.epoch {
			b.send(k.from.addr, packet{kind: busUpdate, about: *o})
			return
		}
	}
}

// claimed takes shards for those of a master that says so, where its epoch is higher than
// that of who had them. A master that has lost its last slot so, and its replicas,
// follow the winner.
func (b *member) claimed(by *peer, shards shardSet) {
	mine := b.me
	if m := b.master(); m != nil {
		mine = m
	}
	had, took := mine.slots, shardSet(0)
	for k := range b.of.opt.Shards {
		o := b.owner(k)
		if shards.has(k) && o != by && (o == nil || o.epoch < by.epoch) {
			took |= 1 << k
		}
	}
	if took == 0 {
		return
	}
	b.take(by, took)
	if had&took != 0 && mine.slots == 0 && by != mine {
		b.follow(by)
	}
}

// settleEpochs: of two masters with one config epoch that with the smaller id takes
// a new one.
func (b *member) settleEpochs(p *peer) {
	if b.me.master == "" && p.epoch == b.me.epoch && b.me.id < p.id {
		b.current++
		b.me.epoch = b.current
	}
}

// bump takes the next epoch without asking anybody, unless its own is the highest.
func (b *member) bump() bool {
	highest := b.current
	for _, p := range b.table {
		highest = max(highest, p.epoch)
	}
	if b.me.epoch == highest && highest > 0 {
		return false
	}
	b.current = highest + 1
	b.me.epoch = b.current
	return true
}

// limit is how long an election may take.
func (b *member) limit() time.Duration { return max(2*b.of.opt.NodeTimeout, 2*time.Second) }

// stand takes part in an election for the place of a master that has failed, or that
// hands over.
func (b *member) stand() {
	now, r, m := b.i.w.now, &b.race, b.master()
	ordered := b.inManual() && b.manual.ready
	if !b.inManual() && b.manual.until != 0 {
		b.manual = manual{}
		b.i.unpark()
	}
	if m == nil || m.slots == 0 || !ordered && (!m.fail || b.tooOld()) {
		return
	}
	if !r.begun || now-r.at > 2*b.limit() {
		*r = race{begun: true, at: now}
		if !ordered {
			r.rank = b.rank()
			r.at += shortDelay + b.i.w.rng.Duration(shortDelay) + time.Duration(r.rank)*rankDelay
		}
	}
	if rank := b.rank(); !r.asked && !ordered && rank > r.rank {
		r.at += time.Duration(rank-r.rank) * rankDelay
		r.rank = rank
	}
	size, _ := b.size()
	switch {
	case now < r.at || now-r.at > b.limit():
	case !r.asked:
		b.current++
		r.asked, r.epoch = true, b.current
		kind := busAsk
		if ordered {
			kind = busAskForce
		}
		b.broadcast(kind)
	case len(r.voters) >= half(size):
		b.me.epoch = max(b.me.epoch, r.epoch)
		b.promote()
	}
}

// tooOld reports whether its data are too old for an election: the time since it last
// heard from its master is beyond what the validity factor allows.
func (b *member) tooOld() bool {
	i, nt := b.i, b.of.opt.NodeTimeout
	if i.link.state == linkUp {
		return false
	}
	if i.link.downSince < 0 {
		return true
	}
	return i.w.now-i.link.downSince-nt > replPing+validity*nt
}

// rank is how many replicas of the same master have more of its data.
func (b *member) rank() int {
	n := 0
	for _, p := range b.table[1:] {
		n += b2i(p.master == b.me.master && p.offset > b.i.offset && p.isUp())
	}
	return n
}

// promote makes it the master in the place of its own, and tells all.
func (b *member) promote() {
	m := b.master()
	b.me.master = ""
	if m != nil {
		b.take(b.me, m.slots)
		b.i.w.check.shards.owns(b.i)
	}
	b.i.w.check.shards.rose[b.of] = b.i.w.now
	b.manual = manual{}
	b.i.reassign(Addr{})
	b.judge()
	b.broadcast(busPong)
}

// asked answers a replica that wants a vote: one in an epoch, one in two node timeouts
// for the place of a master, none against who owns the slots under a higher epoch.
func (b *member) asked(p *peer, k *packet) {
	now, m := b.i.w.now, b.peer(p.master)
	switch {
	case !b.votes():
		return
	case k.current < b.current, b.voted == b.current: // another one has asked
		if k.kind != busAskForce || b.votedOwn {
			b.i.w.check.shards.collided = now
		}
		return
	case m == nil || !m.fail && k.kind != busAskForce:
		return
	case now-m.votedAt < 2*b.of.opt.NodeTimeout:
		return
	}
	for s := range b.of.opt.Shards {
		if o := b.owner(s); k.from.slots.has(s) && o != nil && o.epoch > k.from.epoch {
			return
		}
	}
	b.voted, b.votedOwn, m.votedAt = b.current, k.kind != busAskForce, now
	b.send(p.addr, packet{kind: busVote})
}

// hasVote counts a vote.
func (b *member) hasVote(p *peer, epoch uint64) {
	if r := &b.race; p.slots != 0 && p.master == "" && r.asked && epoch >= r.epoch && !slices.Contains(r.voters, p.id) {
		r.voters = append(r.voters, p.id)
		b.stand()
	}
}

// handOver holds writes back for a replica that is to take over, and tells it how far
// it must come.
func (b *member) handOver(p *peer) {
	if p.master != b.me.id {
		return // it does not know yet that this is its replica
	}
	b.manual = manual{until: b.i.w.now + manualFor, to: p.id}
	b.send(p.addr, packet{kind: busPing})
}

// masterWaits: its master holds writes back and is at an offset.
func (b *member) masterWaits(offset int64) {
	if b.inManual() && !b.manual.told {
		b.manual.told, b.manual.goal = true, offset
		b.catchUp()
	}
}

// catchUp begins the election of a hand-over as soon as all data are there.
func (b *member) catchUp() {
	if !b.inManual() || !b.manual.told || b.manual.ready {
		return
	}
	if b.i.offset < b.manual.goal {
		life := b.i.life
		b.i.w.after(time.Millisecond, call(func() {
			if b.i.life == life {
				b.i.do(b.catchUp)
			}
		}), 0)
		return
	}
	b.manual.ready = true
	b.stand()
}
