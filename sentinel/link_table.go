package sentinel

import (
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/replication"
)

// linkTable indexes the open connections and the shared links.
type linkTable struct {
	conns      map[LinkID]*conn
	peerLink   map[string]*link // the link to a peer by run id (B-121)
	lastLink   LinkID
	linked     int              // connections that there should be
	unseenTold time.Duration    // when it was last said that one cannot be tried; never
	hostProbes map[LinkID]*link // each with the link whose host it tests
}

func newLinkTable() linkTable {
	return linkTable{conns: map[LinkID]*conn{}, peerLink: map[string]*link{}, hostProbes: map[LinkID]*link{}, unseenTold: never}
}

// nextLinkID allocates the ID of a new connection.
func (t *linkTable) nextLinkID() LinkID {
	t.lastLink++
	return t.lastLink
}

// attachNewLink gives a server a link of its own. Only servers outside a cluster have a Pub/Sub connection.
func (c *Core) attachNewLink(i *instance) { i.link = c.newLink(i, i.of.shard == nil) }

// changeAddr moves an instance to another address and binds it to that host name.
func (c *Core) changeAddr(i *instance, addr replication.Addr) {
	i.addr = addr
	c.bindName(i)
}

// noteMasterOffset records the replication offset in the master's first INFO after MISCONF.
func (l *link) noteMasterOffset(offset int64) {
	if l.failure.RejectsWrites() && l.failure.Offset == 0 {
		l.failure.Offset = offset
	}
}

// countDown counts a user of the link that has entered or left SDOWN.
func (l *link) countDown(down bool) {
	if down {
		l.downs++
	} else {
		l.downs--
	}
	invariant.That(l.downs >= 0 && l.downs <= len(l.users), "B-311", "the down count of a link is out of range")
}
