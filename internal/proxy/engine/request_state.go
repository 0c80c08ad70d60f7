package engine

import (
	"slices"

	"gosentinel/internal/base/invariant"
)

// requestState is how far a request has come. Only the methods in this file assign it.
type requestState uint8

const (
	unsent    requestState = iota
	inFlight               // its connection has yet to read the reply
	refused                // it was not executed, or may be executed again, and is to be sent again
	suspended              // its reply waits for another goroutine or for other connections
	done                   // it has its reply
)

func (s requestState) String() string {
	return [...]string{"unsent", "in flight", "refused", "suspended", "done"}[s]
}

// move changes the state. Builds with invariant checks verify that it was one of from.
//
// Rule: P-42.
func (r *request) move(to requestState, from ...requestState) {
	if invariant.Enabled && !slices.Contains(from, r.state) {
		invariant.That(false, "P-42", "a request that is %s cannot become %s", r.state, to)
	}
	r.state = to
}

// markSent notes that a connection has taken r.
func (r *request) markSent() { r.move(inFlight, unsent, refused) }

// markReplied notes that the server's whole reply has arrived.
func (r *request) markReplied() { r.move(done, inFlight) }

// markAnswered notes that the proxy has produced the reply. A server must not owe one too.
func (r *request) markAnswered() { r.move(done, unsent, refused, suspended, done) }

// markLost notes that the connection closed before the whole reply had arrived.
func (r *request) markLost() { r.move(refused, inFlight) }

// markForRetry has a request sent again, whatever the server replied. The client must have seen
// nothing of that reply.
func (r *request) markForRetry() {
	if invariant.Enabled {
		invariant.That(!r.streamed, "P-46", "a request is repeated after part of its reply was released")
	}
	r.move(refused, done, refused)
}

// suspend postpones the release of r, which is at no server, until resume or markAnswered.
func (r *request) suspend() { r.move(suspended, unsent, done) }

func (r *request) resume() { r.move(done, suspended) }
