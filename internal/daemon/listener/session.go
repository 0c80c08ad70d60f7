package listener

import "sync/atomic"

// session is who a client is, and how it wants to be spoken to. The connection's
// goroutine alone changes it; others read what is atomic, and, while they hold
// client.mu, info, subs and tracking.
type session struct {
	user          atomic.Pointer[login]
	authenticated atomic.Bool
	noEvict       atomic.Bool // CLIENT NO-EVICT
	info          identity
	subs          subscriptions
	tracking      tracking

	rights rights
	muted  bool // CLIENT REPLY OFF
	skip   int  // replies to leave out: CLIENT REPLY SKIP
}

// identity is what a client says about itself.
type identity struct {
	name, libName, libVer string
	proto                 int
}
