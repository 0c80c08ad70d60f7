package sim

import "time"

// target is what an event happens to; arg is its own business.
type target interface{ fire(arg uint64) }

// scheduled is an event that will happen.
type scheduled struct {
	at  time.Duration
	num uint64 // order among those of one time
	to  target
	arg uint64
}

func (e *scheduled) before(o *scheduled) bool {
	return e.at < o.at || e.at == o.at && e.num < o.num
}

// queue holds the events to come. Most are packets, which arrive before nearly all
// timers, and would each pass them on the way in and on the way out: so they have a heap
// of their own. The zero queue is empty.
type queue struct {
	near, far heap
	now       time.Duration // when the event that was taken last happened
	num       uint64
}

// nearWithin is more than a packet takes in most worlds. The order of events does not depend on it.
const nearWithin = 10 * time.Millisecond

func (q *queue) push(at time.Duration, to target, arg uint64) {
	q.num++
	h := &q.far
	if at-q.now < nearWithin {
		h = &q.near
	}
	h.push(scheduled{at, q.num, to, arg})
}

// pop removes the earliest event, if there is one that happens no later than end.
func (q *queue) pop(end time.Duration) (scheduled, bool) {
	h := &q.near
	if len(q.near) == 0 || len(q.far) > 0 && q.far[0].before(&q.near[0]) {
		h = &q.far
	}
	if len(*h) == 0 || (*h)[0].at > end {
		return scheduled{}, false
	}
	q.now = (*h)[0].at
	return h.pop(), true
}

// heap is a binary heap, the earliest event first.
type heap []scheduled

func (q *heap) push(e scheduled) {
	*q = append(*q, e)
	h := *q
	i := len(h) - 1
	for i > 0 {
		up := (i - 1) / 2
		if !e.before(&h[up]) {
			break
		}
		h[i] = h[up]
		i = up
	}
	h[i] = e
}

// pop removes the earliest event; the heap must not be empty.
func (q *heap) pop() scheduled {
	h := *q
	first := h[0]
	n := len(h) - 1
	e := h[n]
	h[n] = scheduled{}
	h = h[:n]
	*q = h
	if n == 0 {
		return first
	}
	i := 0
	for {
		kid := 2*i + 1
		if kid >= n {
			break
		}
		if kid+1 < n && h[kid+1].before(&h[kid]) {
			kid++
		}
		if !h[kid].before(&e) {
			break
		}
		h[i] = h[kid]
		i = kid
	}
	h[i] = e
	return first
}

// call is an event of its own, for what happens rarely.
type call func()

func (f call) fire(uint64) { f() }
