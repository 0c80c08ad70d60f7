package sim

import (
	"slices"
	"strings"
	"time"
)

// Exemption is a set of reasons for which the lease checks (I-40, I-41) let a write or
// a promotion pass. Each is a documented limit of the guarantee (P-29).
type Exemption uint8

// The limits of the lease guarantee.
const (
	// ExemptForced is a promotion without votes: with FORCE, by Redis Sentinel, or by a
	// Sentinel that no proxy has reached since it started.
	ExemptForced Exemption = 1 << iota
	// ExemptMinority is an election or a lease that too few Sentinels took part in,
	// because they had not met the others yet or had forgotten them after RESET.
	ExemptMinority
	// ExemptLostVote is an election in which a voter could not save its vote and then restarted.
	ExemptLostVote
)

// LeaseExemptions returns the exemptions that the lease checks have used.
func (w *World) LeaseExemptions() Exemption { return w.check.exemptions }

func (k *checker) exempt(e Exemption) { k.exemptions |= e }

// leaseCannotHold reports whether p's lease gives no protection against the election
// of the given epoch, and records the exemption.
func (k *checker) leaseCannotHold(p *Proxy, epoch uint64) bool {
	key := epochOf{p.group, epoch}
	switch {
	case k.minorityLed[key], k.w.now-p.undercountedAt < time.Second:
		k.exempt(ExemptMinority)
	case k.voteLost[key]:
		k.exempt(ExemptLostVote)
	default:
		return false
	}
	return true
}

// noteRequest records what a Sentinel can know about proxies, and the options of a manual failover.
func (k *checker) noteRequest(n *Node, args []string) {
	switch {
	case len(args) == 6 && strings.EqualFold(args[1], "lease") && args[4] != "RELEASE":
		k.of(n, args[5]).leaseAsked = true
	case len(args) > 2 && strings.EqualFold(args[1], "failover"):
		m := k.of(n, args[2])
		m.forceAsked = m.forceAsked || slices.Contains(args[3:], "FORCE")
		if to := slices.Index(args, "TO"); to > 0 && to+2 < len(args) {
			m.targetAsked = parseAddr(args[to+1] + ":" + args[to+2])
		}
	}
}

// noteLostVotes records the votes that n gave and that its file does not hold when it crashes.
func (k *checker) noteLostVotes(n *Node) {
	for v := range k.votes { // any order: it fills a set
		if d := masterIn(n.Disk.saved, v.master); v.voter == n.ID() && (d == nil || d.LeaderEpoch < v.epoch) {
			k.voteLost[epochOf{v.master, v.epoch}] = true
		}
	}
}

// countVoters notes when no Sentinel has recently told p enough of the voters that exist.
func (p *Proxy) countVoters() {
	told, all := 1, len(p.w.nodes)
	for _, s := range p.sources {
		if p.w.now-s.votersAt < votersKept {
			told = max(told, s.voters)
		}
	}
	if told-told/2 < all-all/2 {
		p.undercountedAt = p.w.now
	}
}

// votersKept is a little less than the time for which a proxy believes a count of voters (P-22).
const votersKept = 9 * time.Second
