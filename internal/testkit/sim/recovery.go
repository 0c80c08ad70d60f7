package sim

import (
	"gosentinel/sentinel"
	"gosentinel/sentinel/event"
)

// sparedMost is how often a master that has recovered must be spared.
//
// Rule: E-34.
const sparedMost = 3

// intends follows what a core sees and begins, at the moment it does: what is
// told may wait for its disk.
func (k *checker) intends(n *Node, e event.Event) {
	if e.Name == "" {
		switch e.Code {
		case event.LogManualFailover, event.LogDiskSwitchover, event.LogFailback:
			k.node(n).byHand = e.Master
			k.of(n, e.Master).forDisk = e.Code == event.LogDiskSwitchover
		case event.LogRoleRestore:
			k.node(n).byHand, k.node(n).backTo = e.Master, e.Instance
			k.shards.moves(n, e.Master)
		case event.LogFailoverForced:
			k.of(n, e.Master).forces = true
		case event.LogMasterRecovered:
			k.of(n, e.Master).spared++
		}
		return
	}
	if e.Name == "+vote-for-leader" && e.RunID == n.ID() && k.node(n).meant != "" {
		k.of(n, k.node(n).meant).stands = e.Epoch
		k.node(n).meant = ""
		return
	}
	// A peer that is new, or at a new address, must identify its kind again (E-5).
	if e.Name == "+sentinel" || e.Name == "+sentinel-invalid-addr" || e.Name == "+sentinel-address-switch" {
		if peer := k.byID(e.RunID); peer != nil && (e.Name != "+sentinel" || !n.knowsElsewhere(peer, e.Master)) {
			delete(k.node(n).ours, peer.addr)
		}
	}
	m := k.of(n, e.Master)
	if e.Name == "+sentinel" {
		m.met++
	}
	if e.Kind != "master" {
		return
	}
	switch e.Name {
	case "+switch-master":
		m.spared = 0
		// A switch that waits for a hung disk is told once more, and earlier, when a peer announces it.
		if addrOf(e) != m.silent {
			m.silent = Addr{}
		}
	case "+sdown":
		m.silent = addrOf(e)
	case "-sdown":
		m.silent = Addr{}
	case "+reset-master", "+monitor":
		m.silent, m.spared = Addr{}, 0
	case "+elected-leader":
		m.electedAt, m.met = k.w.now, 0
		m.wins = append(m.wins, m.stands)
	case "+try-failover":
		m.byHand, m.acted, m.forces = k.node(n).byHand == e.Master, false, false
		m.meantAt, m.backTo = k.w.now, k.node(n).backTo
		m.confirms = len(k.w.proxies) > 0 && m.silent == (Addr{})
		k.node(n).byHand, k.node(n).backTo, k.node(n).meant = "", "", e.Master
	}
}

// forcesFullSync reports whether cmds are a transaction that undoes its SLAVEOF NO ONE, and so promotes no server.
func forcesFullSync(cmds [][]string) bool {
	return len(cmds) > 3 && cmds[0][0] == "MULTI" && cmds[2][0] == "SLAVEOF" && cmds[2][1] != "NO"
}

// spares checks that no Sentinel promotes a replica while it sees the master up, unless the failover
// is manual or that master has been spared often. A promotion that has begun continues.
//
// Rule: E-34.
func (k *checker) spares(n *Node, s *sentinel.Send) {
	for _, c := range s.Cmds {
		if len(c) != 3 || c[1] != "NO" || c[2] != "ONE" || forcesFullSync(s.Cmds) || n.links[s.Link] == nil {
			continue
		}
		l := n.links[s.Link]
		name := k.w.groupOf(l.to)
		if name == "" {
			continue
		}
		m := k.of(n, name)
		if m.silent == (Addr{}) && !m.byHand && !m.acted && m.spared < sparedMost && !k.isSuccessor(n, name, l.to) && k.isUp(n, name) && !k.sync.superseded(n) {
			k.fail(n.name, "E-34", "promotes %s for %s, whose master answers", l.to, name)
		}
		m.acted, m.promoteIn, m.ownWill = true, m.stands, m.forces
	}
}

// isUp reports whether the process runs that n watches as a master. One that has just died may
// have handed over before.
func (k *checker) isUp(n *Node, name string) bool {
	at, ok := n.View(name)
	i := k.w.Instance(Addr{k.w.ip(at.IP), at.Port})
	return ok && i != nil && i.up
}

// knowsElsewhere reports whether n knows a peer under another master, too: they share
// its link, and what was learnt on it.
//
// Rule: B-121.
func (n *Node) knowsElsewhere(peer *Node, master string) bool {
	for _, m := range mastersIn(n.Disk.saved) {
		if m.Name == master {
			continue
		}
		for _, p := range m.Sentinels {
			if p.RunID == peer.ID() {
				return true
			}
		}
	}
	return false
}
