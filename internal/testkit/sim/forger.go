package sim

import (
	"fmt"
	"strings"

	"gosentinel/internal/base/rng"
)

// forger publishes false hellos, as any client that may publish on a monitored server can. They
// announce unknown and real Sentinels at the addresses of other Sentinels, of the receiver itself or
// of a server. Most repeat the master that some Sentinel already announces. The others name a trap in a
// higher config epoch, or any server in the same one. A nil forger does nothing.
//
// Rule: E-6, W-29, G-103.
type forger struct {
	p     *Plan
	w     *World
	r     *rng.Rand
	lies  *rng.Rand // chooses the false masters
	names []string  // of strangers
}

// trap is where the forger would collect the password of a Sentinel that believes it.
var trap = Addr{"10.0.6.6", 6379}

func newForger(p *Plan, w *World) *forger {
	if !p.Forger || p.Originals > 0 {
		return nil
	}
	f := &forger{p: p, w: w, r: rng.New(p.Seed ^ 0xf0e9), lies: rng.New(p.Seed ^ 0x11e5)}
	for range 4 {
		f.names = append(f.names, fmt.Sprintf("%016x%016x%08x", f.r.Uint64(), f.r.Uint64(), uint32(f.r.Uint64())))
	}
	return f
}

// one publishes some hellos.
func (f *forger) one() {
	if f == nil {
		return
	}
	for range f.r.IntN(4) {
		id := pick(f.r, f.names...)
		if f.r.Chance(0.6) {
			id = pick(f.r, f.w.nodes...).ID()
		}
		home := pick(f.r, f.w.nodes...)
		at := home.addr
		if f.r.Chance(0.1) {
			at = pick(f.r, f.w.insts...).addr
		}
		to := pick(f.r, f.w.insts...)
		says := pick(f.r, f.w.nodes...).Disk.saved
		d := masterIn(says, to.opt.Group)
		if d == nil {
			continue
		}
		f.w.check.forged[at] = f.w.check.forged[at] || id != home.ID()
		master, epoch := Addr{d.Addr.Host, d.Addr.Port}, d.ConfigEpoch
		switch n := f.lies.IntN(10); {
		case n < 3:
			master, epoch = trap, epoch+1+uint64(f.lies.IntN(3))
		case n < 5:
			master = pick(f.lies, f.w.insts...).addr
		}
		to.Command("PUBLISH", helloChannel, fmt.Sprintf("%s,%d,%s,%d,%s,%s,%d,%d", at.IP, at.Port, id, says.CurrentEpoch, d.Name, master.IP, master.Port, epoch))
		f.p.Faults = append(f.p.Faults, strings.Join([]string{stampText(f.w.now), to.name + ": a hello of", id, "at", at.String(), "names", master.String()}, " "))
	}
}

// dials checks that no Sentinel connects to a server on a forged hello's word.
//
// Rule: I-62.
func (k *checker) dials(n *Node, to Addr) {
	if to == trap {
		k.fail(n.name, "I-62", "connects to %s, which only a forged hello names", to)
	}
}

// real checks that a leader has the votes of a majority of the Sentinels that really exist, however
// many the hellos have suggested.
//
// Rule: I-13, E-6, S-1.
func (k *checker) real(n *Node, name string, epoch uint64, support int) {
	all := k.w.watchers(name)
	boot := masterIn(n.opt.Boot, name)
	known := k.w.allKnown || boot != nil && len(boot.Sentinels) == all-1
	if known && support < all/2+1 && !k.reset && !k.tainted {
		k.fail(n.name, "I-13", "leads %s in epoch %d with the votes of %d of %d Sentinels", name, epoch, support, all)
	}
}

// acquainted reports whether every Sentinel knows all others.
func (w *World) acquainted() bool {
	for _, n := range w.nodes {
		for _, m := range mastersIn(n.Disk.saved) {
			if len(m.Sentinels) != len(w.nodes)-1 {
				return false
			}
		}
	}
	return true
}

// watchers is how many Sentinels there are that watch a master.
func (w *World) watchers(name string) int {
	n := 0
	for _, o := range w.nodes {
		n += b2i(masterIn(o.opt.Boot, name) != nil || masterIn(o.Disk.saved, name) != nil)
	}
	return n
}
