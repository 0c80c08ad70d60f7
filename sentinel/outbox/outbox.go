package outbox

import (
	"slices"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
)

const (
	// maxReplyBytes is the size of the held replies at which the Outbox is full.
	maxReplyBytes = 1 << 20
	// maxReusedActions bounds the buffer that Push keeps after a large step.
	maxReusedActions = 1024
)

// Outbox holds effects, in order, until the write that they wait for has returned.
// The zero value is ready for use. It is not safe for concurrent use.
//
// Rule: E-40, R-8.
type Outbox struct {
	releasedSeq   sentinel.Seq // every write up to this one has returned
	held          []sentinel.Effect
	heldAddresses map[string]int    // by master: how many held effects announce its address
	replyBytes    int               // approximate size of the held replies
	diskStalled   bool              // hangups do not wait while this is set
	ready         []sentinel.Action // the last result of Push
}

// Push takes the effects of a step and returns the actions that may run now, in order.
// The next call reuses the slice. Persist is never held.
func (o *Outbox) Push(es []sentinel.Effect) (ready []sentinel.Action) {
	if cap(o.ready) > maxReusedActions {
		o.ready = nil
	}
	o.ready = o.ready[:0]
	for _, e := range es {
		if e.After > o.releasedSeq {
			o.hold(e)
			continue
		}
		o.dropSuperseded(e.Action)
		o.ready = append(o.ready, e.Action)
	}
	return o.ready
}

// dropSuperseded drops the held effects that become obsolete when a runs ahead of them.
//
// Rule: E-40.
func (o *Outbox) dropSuperseded(a sentinel.Action) {
	switch a := a.(type) {
	case sentinel.DiskSick:
		// A held hangup keeps its socket open, so each reconnect would leak another one.
		if o.diskStalled = a.On; o.diskStalled {
			o.releaseHangups()
		}
	case sentinel.Hangup:
		if o.diskStalled {
			o.drop(func(held sentinel.Action) bool { s, ok := held.(*sentinel.Send); return ok && s.Link == a.Link })
		}
	case sentinel.Show, sentinel.Emit:
		name, ok := announcedMaster(a)
		if !ok || o.heldAddresses[name] == 0 {
			return
		}
		_, show := a.(sentinel.Show)
		o.drop(func(held sentinel.Action) bool {
			other, ok := announcedMaster(held)
			_, shows := held.(sentinel.Show)
			// The held address is older, and would send clients back to a former master.
			return ok && other == name && shows == show
		})
	}
}

// announcedMaster returns the master whose address a announces to clients.
func announcedMaster(a sentinel.Action) (master string, ok bool) {
	switch a := a.(type) {
	case sentinel.Show:
		return a.Master, true
	case sentinel.Emit:
		return a.Event.Master, a.Event.Name == "+switch-master"
	}
	return "", false
}

// hold keeps an effect until its write has returned.
func (o *Outbox) hold(e sentinel.Effect) {
	_, persist := e.Action.(sentinel.Persist)
	invariant.That(!persist, "E-40", "a Persist action must not wait for a write")
	if master, ok := announcedMaster(e.Action); ok {
		if o.heldAddresses == nil {
			o.heldAddresses = map[string]int{}
		}
		o.heldAddresses[master]++
	}
	if r, ok := e.Action.(sentinel.Respond); ok {
		o.replyBytes += r.Value.Size(maxReplyBytes)
	}
	o.held = append(o.held, e)
}

// uncount removes a from the counters that hold has raised.
func (o *Outbox) uncount(a sentinel.Action) {
	if r, ok := a.(sentinel.Respond); ok {
		o.replyBytes -= r.Value.Size(maxReplyBytes)
		invariant.That(o.replyBytes >= 0, "K-8.3", "released more reply bytes than were held")
	}
	master, ok := announcedMaster(a)
	if !ok {
		return
	}
	invariant.That(o.heldAddresses[master] > 0, "E-40", "released an address that was not held")
	if o.heldAddresses[master]--; o.heldAddresses[master] == 0 {
		delete(o.heldAddresses, master)
	}
}

// releaseHangups releases the held hangups and drops the commands held for their connections.
// A stalled write may never return, so those commands cannot be waited for.
func (o *Outbox) releaseHangups() {
	var closed []sentinel.LinkID
	o.drop(func(held sentinel.Action) bool {
		h, ok := held.(sentinel.Hangup)
		if ok {
			closed = append(closed, h.Link)
			o.ready = append(o.ready, h)
		}
		return ok
	})
	slices.Sort(closed)
	o.drop(func(held sentinel.Action) bool {
		s, ok := held.(*sentinel.Send)
		if !ok {
			return false
		}
		_, found := slices.BinarySearch(closed, s.Link)
		return found
	})
}

// drop removes the held effects that match.
func (o *Outbox) drop(matches func(sentinel.Action) bool) {
	o.held = slices.DeleteFunc(o.held, func(e sentinel.Effect) bool {
		if !matches(e.Action) {
			return false
		}
		o.uncount(e.Action)
		return true
	})
}

// Release records that the write of seq has returned, and returns the actions that waited for it,
// in order. If the write failed, a reply is replaced by its IfNotSaved. With strict-durability,
// the caller calls Refuse for a failed write instead.
func (o *Outbox) Release(seq sentinel.Seq, saved bool) (ready []sentinel.Action) {
	if seq > o.releasedSeq {
		o.releasedSeq = seq
	}
	keep := o.held[:0]
	for _, e := range o.held {
		if e.After > o.releasedSeq {
			keep = append(keep, e)
			continue
		}
		o.uncount(e.Action)
		ready = append(ready, outcome(e.Action, saved))
	}
	// Let the garbage collector free the released replies, which can be large.
	clear(o.held[len(keep):])
	o.held = keep
	return ready
}

// Refuse handles a failed write of seq under strict-durability. It returns the replies that have
// an IfNotSaved. All other effects keep waiting.
func (o *Outbox) Refuse(seq sentinel.Seq) (ready []sentinel.Action) {
	keep := o.held[:0]
	for _, e := range o.held {
		// Votes and promotions have no error reply, and keep waiting because the retry may save them.
		if r, ok := e.Action.(sentinel.Respond); ok && e.After <= seq && !isZero(r.IfNotSaved) {
			o.uncount(r)
			ready = append(ready, outcome(r, false))
			continue
		}
		keep = append(keep, e)
	}
	clear(o.held[len(keep):])
	o.held = keep
	return ready
}

// Full reports whether the caller should stop starting client commands. A write can take long,
// and clients can request large replies quickly.
//
// Rule: K-8.3.
func (o *Outbox) Full() bool { return o.replyBytes >= maxReplyBytes }

// Len returns the number of held effects.
func (o *Outbox) Len() int { return len(o.held) }

// outcome returns a, or its error reply if the write that it depends on has failed.
func outcome(a sentinel.Action, saved bool) sentinel.Action {
	if r, ok := a.(sentinel.Respond); ok && !saved && !isZero(r.IfNotSaved) {
		r.Value = r.IfNotSaved
		return r
	}
	return a
}

// isZero reports whether v is the zero Value, which the core never uses as a reply.
func isZero(v resp.Value) bool { return v.Kind == resp.Null }
