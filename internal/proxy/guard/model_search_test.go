package guard_test

// machine is a state machine for explore.
type machine[S comparable, A any] struct {
	// next enumerates the steps from a state, with the resulting states.
	next func(S, func(A, S))
	// canonical returns the same value for states with equivalent behavior. Only one of them is
	// explored.
	canonical func(S) S
}

// path is a sequence of steps through a machine.
type path[S comparable, A any] struct {
	steps []A // nil if no path exists
	end   S
	seen  int // the number of canonical states visited
}

// explore searches breadth-first from start, and returns a shortest path that ends with a step that
// wanted accepts.
func (m machine[S, A]) explore(start S, wanted func(A) bool) path[S, A] {
	before := map[S]S{m.canonical(start): start} // the predecessor of each canonical state
	for layer := []S{start}; len(layer) > 0; {
		var after []S
		for _, s := range layer {
			found := false
			m.next(s, func(a A, to S) {
				found = found || wanted(a)
				if canonical := m.canonical(to); !has(before, canonical) {
					before[canonical] = s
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

// retrace reconstructs the steps to last, followed by the wanted step.
func (m machine[S, A]) retrace(start, last S, before map[S]S, wanted func(A) bool) path[S, A] {
	way := []S{last} // backwards
	for s := last; s != start; {
		s = before[m.canonical(s)]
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
