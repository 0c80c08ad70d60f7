package sim

import (
	"fmt"
	"slices"
	"strconv"
	"time"
)

// successorOf is the instance that the master at an address has handed over to:
// one that it follows, and that is a master. nil if there is none.
//
// Rule: G-30.
func (w *World) successorOf(at Addr) *Instance {
	m := w.Instance(at)
	if m == nil {
		return nil
	}
	// The master's name has moved to a replica, and the master has another name now (B-1127).
	if t := w.Instance(Addr{w.nameFrom[at.IP], at.Port}); t != nil && t.IsMaster() && !m.IsMaster() {
		return t
	}
	// Who leads has heard of it a moment ago, and either may have died or been moved since.
	followed := m.followedAt > 0 && w.now-m.followedAt < opinionAge
	for _, to := range []struct {
		addr Addr
		told bool
	}{{m.Master(), !m.IsMaster()}, {m.followed, followed}} {
		if t := w.Instance(to.addr); to.told && t != nil && (t.IsMaster() || w.now-t.lastMaster < opinionAge) {
			return t
		}
	}
	return nil
}

// handedOver reports whether the master at an address has been replaced, or was a moment ago. A leader
// that acts on that may have learned of it earlier.
//
// Rule: G-30, G-32, G-35.
func (k *checker) handedOver(name string, at Addr) bool {
	h := k.switched[name]
	if h.old != nil && (h.old.addr == at || h.now.addr == at) && k.w.now-h.at < opinionAge { // it may be back in its place
		return true
	}
	// In the middle of a FAILOVER that hangs, or it was a moment ago (G-35).
	if m := k.w.Instance(at); m != nil && (m.handingOver() || m.hand.last > 0 && k.w.now-m.hand.last < opinionAge) {
		return true
	}
	return k.w.successorOf(at) != nil || k.w.stranded(at)
}

// stranded reports whether the Redis 6.2 master at an address follows its own
// replica, or did a moment ago: a coordinated failover was interrupted there.
//
// Rule: G-36.
func (w *World) stranded(at Addr) bool {
	m := w.Instance(at)
	if m == nil || !m.opt.Redis6 {
		return false
	}
	followed := m.Master()
	if m.IsMaster() && m.followedAt > 0 && w.now-m.followedAt < opinionAge {
		followed = m.followed
	}
	t := w.Instance(followed)
	return t != nil && t.Master() == at
}

// isSuccessor reports whether the server at an address has already replaced the master that n monitors
// under that name, so that promoting it changes no role. Neither does restoring a stranded master.
//
// Rule: G-33, S-4.
func (k *checker) isSuccessor(n *Node, name string, at Addr) bool {
	watched, ok := n.View(name) // its file may say so later
	if !ok {
		return false
	}
	master := Addr{k.w.ip(watched.IP), watched.Port}
	t := k.w.successorOf(master)
	return t != nil && t.addr == at || at == master && k.w.stranded(at)
}

// adoptedWithin is how long a Sentinel may take to name whom a master that is well
// has handed over to: until that one has linked to it and sends back a hello, then a
// second and an election.
//
// Rule: I-24, G-31.
const adoptedWithin = 6 * time.Second

// agreedWithin is how much longer it may take where the votes of all are needed: two who stand in one
// moment cost half a second, and may do so again.
const agreedWithin = 30 * time.Second

// unanimous reports whether a master needs the votes of all.
func (w *World) unanimous() bool {
	return slices.ContainsFunc(w.groups, func(g string) bool {
		return slices.ContainsFunc(w.nodes, func(n *Node) bool {
			m := masterIn(n.Disk.saved, g)
			return m != nil && len(w.nodes) > 2 && m.Quorum >= w.watchers(g)
		})
	})
}

// tiltPeriod is how long a TILT lasts.
const tiltPeriod = 30 * time.Second

// handOver manually swaps every healthy master with a replica while there are no faults, and returns
// what the Sentinels got wrong. All must soon report the new master, and promote no other server.
//
// Rule: I-24.
func (w *World) handOver() (wrong []string) {
	w.Run(tiltPeriod) // a Sentinel in TILT takes no action (B-803)
	to, watchers := map[string]*Instance{}, map[string][]*Node{}
	promotions := map[*Instance]int{}
	rivals := map[Addr]bool{} // the masters of Sentinels that are split from the watchers
	for _, g := range w.groups {
		at, ok := w.nodes[0].View(g)
		m := w.Instance(Addr{w.ip(at.IP), at.Port})
		if !ok || m == nil || !m.well() || !m.IsMaster() || w.outnumbered(g) {
			continue
		}
		for _, r := range w.insts {
			if r.Master() == m.addr && r.opt.Group == g && r.well() && r.Synced() {
				r.Command("SLAVEOF", "NO", "ONE")
				m.Command("SLAVEOF", r.addr.IP, strconv.Itoa(r.addr.Port))
				to[g] = r
				// Strangers may have another master in peace (G-65).
				watchers[g] = slices.DeleteFunc(slices.Clone(w.nodes), func(n *Node) bool { return n.watchedAt(g) != m.addr })
				for _, n := range w.nodes {
					rivals[n.watchedAt(g)] = n.watchedAt(g) != m.addr
				}
				break
			}
		}
	}
	for _, i := range w.insts {
		promotions[i] = i.Promotions
	}
	w.Run(adoptedWithin)
	if w.unanimous() {
		w.Run(agreedWithin)
	}
	for _, g := range w.groups {
		t := to[g]
		for _, n := range watchers[g] {
			if rivals[n.watchedAt(g)] {
				continue // the Sentinels have met again, and the higher epoch has won
			}
			if at, ok := n.View(g); ok && (Addr{w.ip(at.IP), at.Port}) != t.addr {
				wrong = append(wrong, fmt.Sprintf("%s %s I-24: names %s as %s, which has handed over to %s", stampText(w.now), n.name, at, g, t.name))
			}
		}
	}
	for _, i := range w.insts {
		if to[i.opt.Group] != nil && i.Promotions != promotions[i] {
			wrong = append(wrong, fmt.Sprintf("%s %s I-24: made a master, though another had taken over", stampText(w.now), i.name))
		}
	}
	return wrong
}
