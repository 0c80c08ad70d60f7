package listener

import (
	"strings"
	"sync/atomic"
)

// session is who a client is, and how it wants to be spoken to. The connection's
// goroutine alone changes it; others read what is atomic, and, while they hold
// client.mu, info, subs and tracking.
type session struct {
	user          atomic.Pointer[login]
	authenticated atomic.Bool
	noEvict       atomic.Bool // CLIENT NO-EVICT
	isOwnProgram  atomic.Bool // its name is that of gosentinel's CLI or proxy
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

// setName needs client.mu.
func (s *session) setName(name string) {
	s.info.name = name
	s.isOwnProgram.Store(name == "gosentinel-cli" || strings.HasPrefix(name, "gosentinel-proxy"))
}
