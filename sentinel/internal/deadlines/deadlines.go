package deadlines

import (
	"time"

	"gosentinel/quorum"
)

// arity is the number of children of a slot. A shallow heap keeps updates cheap with thousands of nodes.
const arity = 4

// Position is a node's place in a Heap. The node owns it, and the Heap keeps it current.
// The zero value means that the node is not scheduled.
type Position struct {
	index int // starts at 1
}

// Heap is a min-heap of nodes by due time. The zero value is empty.
type Heap[N any] struct {
	slots []slot[N]
	moves uint64
}

// slot holds the due time itself, so that comparisons do not load the node.
type slot[N any] struct {
	due      time.Duration
	position *Position
	node     N
}

// Next returns the earliest due time, or quorum.DistantFuture if the heap is empty.
func (h *Heap[N]) Next() time.Duration {
	if len(h.slots) == 0 {
		return quorum.DistantFuture
	}
	return h.slots[0].due
}

// Pop removes and returns the node that is due first. The heap must not be empty.
func (h *Heap[N]) Pop() N {
	first := h.slots[0]
	h.Remove(first.position)
	return first.node
}

// Len returns the number of scheduled nodes.
func (h *Heap[N]) Len() int { return len(h.slots) }

// At returns the node at index i, in heap order, and its due time.
func (h *Heap[N]) At(i int) (N, time.Duration) { return h.slots[i].node, h.slots[i].due }

// Moves counts how often a slot was written. Tests use it to measure how the cost grows.
func (h *Heap[N]) Moves() uint64 { return h.moves }

// Set schedules or reschedules the node that owns p.
func (h *Heap[N]) Set(node N, p *Position, due time.Duration) {
	if p.index == 0 {
		h.slots = append(h.slots, slot[N]{due, p, node})
		h.up(len(h.slots) - 1)
		return
	}
	i := p.index - 1
	old := h.slots[i].due
	h.slots[i].due = due
	if due < old {
		h.up(i)
	} else if due > old {
		h.down(i)
	}
}

// Remove unschedules the node that owns p, if it is scheduled.
func (h *Heap[N]) Remove(p *Position) {
	if p.index == 0 {
		return
	}
	i, last := p.index-1, len(h.slots)-1
	moved := h.slots[last]
	h.slots[last] = slot[N]{}
	h.slots = h.slots[:last]
	p.index = 0
	if i < last {
		h.slots[i] = moved
		// The last slot may come from another branch, so it can be due before its new parent or
		// after its new children.
		h.up(i)
		h.down(moved.position.index - 1)
	}
}

// up moves the slot at i toward the root until its parent is due no later.
func (h *Heap[N]) up(i int) {
	s := h.slots[i]
	for i > 0 {
		parent := (i - 1) / arity
		if h.slots[parent].due <= s.due {
			break
		}
		h.put(i, h.slots[parent])
		i = parent
	}
	h.put(i, s)
}

// down moves the slot at i toward the leaves until no child is due earlier.
func (h *Heap[N]) down(i int) {
	s := h.slots[i]
	for {
		first := arity*i + 1
		if first >= len(h.slots) {
			break
		}
		least := first
		for child := first + 1; child < min(first+arity, len(h.slots)); child++ {
			if h.slots[child].due < h.slots[least].due {
				least = child
			}
		}
		if h.slots[least].due >= s.due {
			break
		}
		h.put(i, h.slots[least])
		i = least
	}
	h.put(i, s)
}

func (h *Heap[N]) put(i int, s slot[N]) {
	h.slots[i] = s
	s.position.index = i + 1
	h.moves++
}
