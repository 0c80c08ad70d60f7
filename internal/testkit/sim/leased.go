package sim

import (
	"slices"
	"time"

	"gosentinel/internal/proxy/guard"
)

// supersession is an order by which the holder of the votes of an epoch makes an
// instance the master.
type supersession struct {
	epoch uint64
	at    time.Duration
	to    Addr
	by    *Node
}

// supersedes notes such an order, unless leases could not have prevented it.
func (k *checker) supersedes(n *Node, name string, to Addr) {
	m := k.of(n, name)
	switch {
	case len(k.w.proxies) == 0:
		return
	case m.ownWill && (m.forceAsked || !m.leaseAsked):
		k.exempt(ExemptForced)
		k.forced40[name] = append(k.forced40[name], m.promoteIn)
		return
	}
	epoch := m.promoteIn
	if o, ok := n.core.(*original); ok {
		for _, om := range o.masters {
			if om.conf.Name == name && om.force {
				k.exempt(ExemptForced)
				k.hides(n, name, om.failover)
				return
			}
			if om.conf.Name == name {
				epoch = om.failover
			}
		}
	}
	k.orders40[name] = append(k.orders40[name], supersession{epoch, k.w.now, to, n})
}

// hides: by hand an original asks for no votes, and only it can tell of that: who does not
// reach it then writes on.
//
// Rule: P-34.
func (k *checker) hides(n *Node, name string, epoch uint64) {
	k.alone40[name] = append(k.alone40[name], epoch)
	for _, p := range k.w.proxies {
		for _, s := range p.sources {
			// After a cut it takes TCP up to seconds to send what was lost.
			cut := !s.up || !s.c.established() || k.w.now-s.heardAt > 200*time.Millisecond || k.w.blocked(p.host, n.host) || k.w.blocked(n.host, p.host)
			if p.group == name && s.of == n && cut {
				k.hidden40[p] = append(k.hidden40[p], epoch)
			}
		}
	}
}

// givesUp: an original that gives up, or dies, leaves the former master in its place, also
// where its order had been carried out.
func (k *checker) givesUp(n *Node, name string) {
	if n.opt.Original {
		k.orders40[name] = slices.DeleteFunc(k.orders40[name], func(s supersession) bool { return s.by == n })
	}
}

// ran notes when an instance has executed a write.
func (k *checker) ran(id uint64, i *Instance) {
	if len(k.w.proxies) > 0 {
		k.executed[id] = ack{id, k.w.now, i}
	}
}

// passedOn: a write that a proxy acknowledges was not executed by a master that had a
// successor by then (I-40), and no two proxies may write to two masters at once (I-41).
//
// Rule: I-40, I-41.
func (k *checker) passedOn(p *Proxy, w kept) {
	x := k.executed[w.id]
	for _, s := range k.orders40[p.group] {
		if s.by.opt.Original && x.at > s.at+originalLimit(s.by, p.group) {
			continue // it hangs, and will give up when it goes on (P-32)
		}
		if s.epoch > w.route.Epoch && s.at <= x.at && s.to != x.from.addr && !k.leaseCannotHold(p, s.epoch) {
			k.fail(p.name, "I-40", "acknowledges a write that %s executed at %s under epoch %d, where %s was promoted at %s in epoch %d",
				x.from.name, stampText(x.at), w.route.Epoch, s.to, stampText(s.at), s.epoch)
		}
	}
	for _, o := range k.w.proxies {
		if o != p && o.group == p.group && o.leases() && o.lease.Route.Addr != w.route.Addr && !k.unheard(p, w.route.Epoch, o, o.lease.Route.Epoch) &&
			!k.leaseCannotHold(p, o.lease.Route.Epoch) && !k.leaseCannotHold(o, w.route.Epoch) {
			k.fail(p.name, "I-41", "writes to %s while %s writes to %s", w.route.Addr, o.name, o.lease.Route.Addr)
		}
	}
}

// unheard reports whether no Sentinel was obliged to report the newer epoch to the proxy that has the
// older one.
func (k *checker) unheard(a *Proxy, at uint64, b *Proxy, bt uint64) bool {
	older, newer := a, bt
	if bt < at {
		older, newer = b, at
	}
	return slices.Contains(k.forced40[a.group], newer) || slices.Contains(k.hidden40[older], newer) ||
		slices.Contains(k.alone40[a.group], newer) && !k.spread(a.group, newer)
}

// spread reports whether most Sentinels know a configuration. A proxy forgets one that only a single
// Sentinel reports once that Sentinel stops responding, as if all had lost their state (P-12).
func (k *checker) spread(name string, epoch uint64) bool {
	know, all := 0, 0
	for _, n := range k.w.nodes {
		if d := masterIn(n.Disk.saved, name); d != nil {
			all++
			know += b2i(d.ConfigEpoch >= epoch)
		}
	}
	return know > all/2
}

// originalLimit is how long an original may take for a failover.
func originalLimit(n *Node, name string) time.Duration {
	if m := masterIn(n.Disk.saved, name); m != nil {
		return m.FailoverTimeout + 10*time.Second
	}
	return 0
}

// leases reports whether p holds a lease now.
func (p *Proxy) leases() bool { return p.lease != (guard.Lease{}) && p.clock() < p.lease.Until }

// keepPassing fails for a proxy that does not get its writes through in a world in order.
//
// Rule: I-44.
func (w *World) keepPassing() {
	if w.check.tainted || w.check.loose() {
		return
	}
	since := w.now
	for _, p := range w.proxies {
		if w.outnumbered(p.group) {
			continue
		}
		if !w.RunUntil(proxiesWait, func() bool { return p.ackedAt > since }) {
			w.check.fail(p.name, "I-44", "no write is acknowledged since %s: %+v", stampText(p.ackedAt), p.lease)
		}
	}
}

// proxiesWait is how long writes may stay blocked after all faults have ended. An election without a
// result must be followed by one that confirms the master, which may need a Sentinel that is in TILT.
const proxiesWait = 45 * time.Second
