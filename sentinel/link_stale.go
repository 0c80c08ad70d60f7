package sentinel

import "time"

// closeStale closes connections on which nothing moves any more.
//
// Rule: B-116, B-117.
func (c *Core) closeStale(l *link) {
	// Each for itself: a lost hello channel must not cost the PINGs (W-25).
	if l.cmdStaleDue(c) <= c.now.Mono {
		c.closeConn(&l.cmd)
	}
	if l.pubStaleDue(c) <= c.now.Mono {
		c.closeConn(&l.pub)
	}
}

func (l *link) cmdStaleDue(c *Core) time.Duration {
	if l.cmd.state != connUp || !l.waits || l.awaitsVerdict() {
		return farAway
	}
	// Half, so that a second connection can be tried before it is found down.
	half, minAge := l.downAfter()/2, c.params.MinLinkReconnectPeriod
	if l.denied && c.credentials(l.users[0]) != nil { // we may have become known to it since
		half = 0
		if c.loginFromFile(l.users[0]) { // either side may reload its file at any moment (C-160)
			minAge = c.params.PingPeriod
		}
	}
	return max(l.cmd.triedAt+minAge, l.pendingSince+half, l.lastReply+half) + 1
}

func (l *link) pubStaleDue(c *Core) time.Duration {
	if !l.dual || l.pub.state != connUp {
		return farAway
	}
	return max(l.pub.triedAt+c.params.MinLinkReconnectPeriod, l.pub.heardAt+3*c.params.PublishPeriod) + 1
}
