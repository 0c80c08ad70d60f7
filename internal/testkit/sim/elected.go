package sim

import (
	"time"

	"gosentinel/quorum"
	"gosentinel/sentinel"
)

// elected: I-1, I-3, I-6.
//
// Rule: E-62, E-63, S-4.
func (k *checker) elected(n *Node, name string, at Addr) {
	k.elections++
	m := k.of(n, name)
	k.won(n, name, m)
	key := epochOf{name, m.epoch}
	support := 0
	for _, o := range k.w.nodes {
		if k.votes[voteOf{o.ID(), name, m.epoch}] == n.ID() {
			support++
		}
	}
	voters, quorum := k.voters(n, name)
	voters = min(voters-m.met, k.w.watchers(name)) // the file may name inventions by now, which were none of the election
	need := max(voters/2+1, quorum)
	m.forced = m.forced || n.opt.Original && m.manual && support < need // an original does not say so
	if m.forced {
		k.forced[key] = true
		k.unasked(n, name, m)
	}
	// Only a Sentinel that knows too few peers may be content with fewer votes than a majority of all.
	if all := k.w.watchers(name); !m.forced && support <= all/2 && (k.reset || k.strangers) {
		k.minorityLed[key] = true
	}
	old := k.leaders[key]
	if old != "" && old != n.ID() && k.foreignEpoch(n, old, key) {
		k.forced[key] = true // as after a forced one, all may follow that S-7 excludes
	}
	if old != "" && old != n.ID() && !k.forced[key] && !k.tainted && !k.loose() {
		k.fail(n.name, "I-1", "leads %s in epoch %d, as %s does", name, m.epoch, k.nameOf(old))
	}
	k.leaders[key] = n.ID()
	k.newest[name] = max(k.newest[name], m.epoch)
	k.settled(n, name, "leads", m.epoch)
	manual := m.manual
	m.manual = false
	if m.forced || n.opt.Original { // an original keeps opinions and votes for too long (S-9)
		return
	}
	if support < need && !k.reset && !k.tainted { // else a vote may have been forgotten
		k.fail(n.name, "I-6", "leads %s in epoch %d with %d votes of %d", name, m.epoch, support, need)
	}
	if manual {
		return // needs no ODOWN (S-4)
	}
	k.real(n, name, m.epoch, support)
	if i := k.w.Instance(at); i != nil && i.node != nil || k.handedOver(name, Addr{k.w.meant(at.IP), at.Port}) {
		return // it is left for who has taken its place, down or not (E-82, G-32)
	}
	if k.w.ownerMovedFrom(name, at) {
		return // following it needs no ODOWN (CL-20)
	}
	if k.w.now-m.electedAt >= opinionAge {
		return // told late, by a disk or after a sleep: who saw it down then is not known any more
	}
	down := 0
	for _, o := range k.w.nodes {
		ow := k.of(o, name)
		last, ok := ow.downLast[at]
		hidden := o.out.Len() > 0 || k.w.now-k.node(o).hidden < opinionAge // its +sdown may wait for its disk
		if ow.down == at || ok && k.w.now-last < opinionAge || hidden {
			down++
		}
	}
	if down < quorum && !k.disputed[name] && !k.reset && !m.confirms { // E-80 needs no ODOWN, nor does P-28
		k.fail(n.name, "I-6", "leads %s in epoch %d, down for %d of %d", name, m.epoch, down, quorum)
	}
}

// won takes the epoch of an election that is told of, which was known when the
// core won it: what is told may wait for its disk, a manual failover that has lost
// an epoch goes on in a later one, and an original by hand need not vote.
//
// Rule: E-62, B-741.
func (k *checker) won(n *Node, name string, m *masterWatch) {
	if len(m.wins) == 0 {
		return
	}
	m.epoch, m.wins = m.wins[0], m.wins[1:]
	if !n.opt.Original {
		k.vote(n, name, m.epoch, n.ID())
	}
}

// originalWins notes in which epochs an original leads: that of the attempt,
// whichever it has counted its votes in.
//
// Rule: S-9.
func (k *checker) originalWins(n *Node, o *original, es []sentinel.Effect) {
	for i := range es {
		e, ok := es[i].Action.(sentinel.Emit)
		if !ok || e.Event.Name != "+elected-leader" {
			continue
		}
		for _, m := range o.masters {
			if m.conf.Name == e.Event.Master {
				w := k.of(n, m.conf.Name)
				w.wins = append(w.wins, m.failover)
			}
		}
	}
}

// loose reports whether S-1, and with it S-7, may be broken: originals can
// outvote ours, or Sentinels know different sets of peers.
//
// Rule: S-1, S-9, W-35.
func (k *checker) loose() bool {
	if k.reset || k.strangers {
		return true
	}
	originals := 0
	for _, n := range k.w.nodes {
		originals += b2i(n.opt.Original)
	}
	return 2*originals > len(k.w.nodes)
}

// foreignEpoch reports whether a Redis Sentinel acts in an epoch that it has not won, with the votes
// of a later one, and no gosentinel has helped it. A gosentinel that has voted for the other candidate
// must refuse it during the guard time of E-25, but a Redis Sentinel need not. A vote for a third
// candidate restarts an attempt's timer (B-611), so the attempt may outlive the guard time; I-12
// bounds that.
//
// Rule: S-9, E-25, I-12, S-7.
func (k *checker) foreignEpoch(n *Node, old string, key epochOf) bool {
	o := k.byID(old)
	if o == nil || !n.opt.Original && !o.opt.Original {
		return false
	}
	for _, voter := range k.w.nodes {
		first, second := k.votedFor(voter, old, key), k.votedFor(voter, n.ID(), key)
		m := masterIn(voter.Disk.saved, key.master)
		if voter.opt.Original || first == 0 || second == 0 || m == nil {
			continue
		}
		timing := quorum.Timing{ElectionTimeout: 10 * time.Second, FailoverTimeout: m.FailoverTimeout}
		if max(first, second)-min(first, second) < timing.Guard() {
			return false
		}
	}
	return true
}

// votedFor is when a voter first voted for a candidate in an epoch or a later
// one; 0 = never.
func (k *checker) votedFor(voter *Node, candidate string, key epochOf) time.Duration {
	at := time.Duration(0)
	for v, leader := range k.votes { // any order: the least is sought
		if v.voter == voter.ID() && v.master == key.master && v.epoch >= key.epoch && leader == candidate && (at == 0 || k.votedAt[v] < at) {
			at = k.votedAt[v]
		}
	}
	return at
}

// opinionAge is how old an opinion of a peer may be, and a little for its way
// and the election (B-320).
const opinionAge = 16 * time.Second
