package guard_test

const (
	voters = 3
	above  = 2 // epochs above the first
)

// world is a state of the model. Epochs are numbered from 0. Sentinels are numbered from 1, and 0
// means none.
type world struct {
	voters    [voters]voter
	route     uint8 // the epoch whose master the proxy writes to
	write     write
	wroteTo   uint8       // the epoch whose master has the write
	promoted  [above]bool // by the votes of that epoch
	announced [above]bool // there is a configuration of that epoch
	crashes   uint8       // crashes so far
}

// voter is a Sentinel and the messages in flight between it and the proxy.
type voter struct {
	config uint8        // the epoch of its configuration
	votes  [above]uint8 // the candidate, by epoch
	saved  uint8        // votes of epochs up to this one are on disk
	leads  bool         // the attempt that its latest vote started is in progress
	held   uint8        // ticks until its latest lease expires

	answer uint8 // a grant in flight to the proxy, as its config epoch + 1; 0 = none
	left   uint8 // ticks for which the proxy may count that grant
	counts uint8 // ticks for which the proxy counts the lease that it holds
	back   bool  // a RELEASE is in flight
}

// write is the state of the tracked write. One that was executed before any later promotion is safe to
// acknowledge, and is not tracked further.
type write uint8

const (
	noWrite write = iota
	sent
	executedLate // by a master that had been replaced
)

// voted returns the latest epoch in which v has voted.
func (v *voter) voted() uint8 {
	e := uint8(above)
	for e > 0 && v.votes[e-1] == 0 {
		e--
	}
	return e
}

// state is a packed world: one word for each Sentinel, and one for the rest.
type state [voters + 1]uint32

func (w *world) pack() (s state) {
	for i, v := range w.voters {
		s[i] = uint32(v.config)<<20 | uint32(v.saved)<<18 | uint32(v.held)<<16 | uint32(v.answer)<<14 | uint32(v.left)<<12 | uint32(v.counts)<<10 |
			bit(v.leads)<<9 | bit(v.back)<<8
		for e, name := range v.votes {
			s[i] |= uint32(name) << (2 * e)
		}
	}
	rest := uint32(w.route)<<6 | uint32(w.write)<<4 | uint32(w.wroteTo)<<2 | uint32(w.crashes)
	for e := range above {
		rest = rest<<2 | bit(w.promoted[e])<<1 | bit(w.announced[e])
	}
	s[voters] = rest
	return s
}

func (s state) unpack() (w world) {
	for i := range w.voters {
		two := func(at int) uint8 { return uint8(s[i] >> at & 3) }
		w.voters[i] = voter{config: two(20), saved: two(18), held: two(16), answer: two(14), left: two(12), counts: two(10),
			leads: s[i]>>9&1 == 1, back: s[i]>>8&1 == 1}
		for e := range above {
			w.voters[i].votes[e] = two(2 * e)
		}
	}
	rest := s[voters]
	for e := above - 1; e >= 0; e-- {
		w.promoted[e], w.announced[e] = rest&2 == 2, rest&1 == 1
		rest >>= 2
	}
	w.route, w.write, w.wroteTo, w.crashes = uint8(rest>>6&3), write(rest>>4&3), uint8(rest>>2&3), uint8(rest&3)
	return w
}

func bit(b bool) uint32 {
	if b {
		return 1
	}
	return 0
}

// canonical returns the same value for all states that differ only in the numbering of the Sentinels,
// or in votes that can no longer elect a candidate.
func canonical(s state) state {
	w := s.unpack()
	w.forget()
	s = w.pack()
	best := s
	for k, order := range orders {
		other := s
		for i, v := range s[:voters] {
			other[order[i]] = v&^(1<<votesBits-1) | renamed[k][v&(1<<votesBits-1)]
		}
		if other.before(best) {
			best = other
		}
	}
	return best
}

func (s state) before(other state) bool {
	for i := range s {
		if s[i] != other[i] {
			return s[i] < other[i]
		}
	}
	return false
}

// orders are the permutations of three Sentinels, except the identity.
var orders = [...][voters]uint8{{0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}}

const votesBits = 2 * above // the lowest bits of a packed voter

// renamed maps packed votes to their renumbered form, for each permutation.
var renamed = func() (t [len(orders)][1 << votesBits]uint32) {
	for k, order := range orders {
		for votes := range t[k] {
			for at := 0; at < votesBits; at += 2 {
				if name := votes >> at & 3; name > 0 {
					t[k][votes] |= uint32(order[name-1]+1) << at
				}
			}
		}
	}
	return t
}()

// forget erases the candidate of each vote that can no longer elect it, because it leads no attempt in
// that epoch and will start none. Only the existence of such a vote matters, and only for the latest
// saved vote and later ones.
func (w *world) forget() {
	was := w.voters
	for i := range w.voters {
		v := &w.voters[i]
		for e := uint8(1); e <= above; e++ {
			name := v.votes[e-1]
			if name == 0 {
				continue
			}
			c := &was[name-1]
			switch helps := e > c.config && (e > c.saved || c.leads && e == c.voted()); {
			case helps:
			case e <= v.config, e < v.saved:
				v.votes[e-1] = 0
			default:
				v.votes[e-1] = uint8(i + 1)
			}
		}
		for v.saved > 0 && v.votes[v.saved-1] == 0 {
			v.saved--
		}
	}
}
