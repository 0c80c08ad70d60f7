package guard_test

// machine is what explore searches.
type machine[S comparable, A any] struct {
	// next gives the steps out of a state, and where they lead.
	next func(S, func(A, S))
	// kind is the same for states of which each can do what the others can do, under other
	// names perhaps. One of them is looked at.
	kind func(S) S
}

// path is a way through a machine.
type path[S comparable, A any] struct {
	steps []A // nil: there is none
	end   S
	seen  int // kinds of states that were seen on the search
}

// explore looks at all that can be reached from start, breadth first, until a step is one
// that wanted accepts, and gives a shortest way to it.
func (m machine[S, A]) explore(start S, wanted func(A) bool) path[S, A] {
	before := map[S]S{m.kind(start): start} // by kind: the state from which the first of it was reached
	for layer := []S{start}; len(layer) > 0; {
		var after []S
		for _, s := range layer {
			found := false
			m.next(s, func(a A, to S) {
				found = found || wanted(a)
				if kind := m.kind(to); !has(before, kind) {
					before[kind] = s
					after = append(after, to)
				}
			})
			if found {
				return m.retrace(start, s, before, wanted)
			}
		}
		layer = after
	}
	return path[S, A]{seen: len(before)}
}

func has[K comparable, V any](m map[K]V, k K) bool {
	_, ok := m[k]
	return ok
}

// retrace finds the steps that led to last, and the one out of it that is wanted.
func (m machine[S, A]) retrace(start, last S, before map[S]S, wanted func(A) bool) path[S, A] {
	way := []S{last} // backwards
	for s := last; s != start; {
		s = before[m.kind(s)]
		way = append(way, s)
	}
	p := path[S, A]{seen: len(before)}
	for k := len(way) - 1; k >= 0; k-- {
		taken := false
		m.next(way[k], func(a A, to S) {
			if !taken && (k > 0 && to == way[k-1] || k == 0 && wanted(a)) {
				taken = true
				p.steps, p.end = append(p.steps, a), to
			}
		})
	}
	return p
}
