package engine

import (
	"net/netip"
	"slices"
	"time"
)

// This file queries the member replicas for their offsets, which confirms reads without a barrier.
// Safety depends on the run ID that each connection has verified. If a replica is not usable, reads use barriers.
//
// Rule: SY-30.

// memberRetry is the time between attempts to connect to a replica, which no client waits for.
const memberRetry = time.Second

// Replica is a member replica of a synchronous group.
type Replica struct {
	RunID string
	Name  string // the announced host:port
	Addr  netip.AddrPort
}

// member is a worker's connection to a Replica.
type member struct {
	upstream
	conn *conn
}

func (m *member) isUsable() bool { return m.conn != nil && m.conn.ready() && !m.conn.stalled }

// followMembers keeps the connections to the replicas that are still members.
func (u *upstream) followMembers(replicas []Replica) {
	former := u.barrier.members
	u.barrier.members = nil
	for _, r := range replicas {
		k := slices.IndexFunc(former, func(m *member) bool { return m.RunIDs[0] == r.RunID && m.Addr == r.Addr })
		if k >= 0 {
			u.barrier.members = append(u.barrier.members, former[k])
			former = slices.Delete(former, k, k+1)
			continue
		}
		n := Node{Name: r.Name, Addr: r.Addr, RunIDs: []string{r.RunID}}
		u.barrier.members = append(u.barrier.members, &member{upstream: upstream{Node: n, worker: u.worker, isMember: true}})
	}
	for _, m := range former {
		m.eachConn((*conn).close)
	}
}

// readsAlone reports whether a read can leave without a barrier. It connects to the replicas for later reads.
func (u *upstream) readsAlone() bool {
	w, usable := u.worker, 0
	for _, m := range u.barrier.members {
		if m.isUsable() {
			usable++
			continue
		}
		if (m.conn == nil || !m.conn.sock.Open()) && w.now >= m.retryAt && u.pace.admitsExtras(w.now) {
			m.conn = m.poolFor(u.Sync.identity()).open(barrierLane, false)
			m.retryAt = w.now + memberRetry
		}
	}
	return u.barrier.ReadsAlone(w.now, usable)
}

func (b *barrier) isQuerying() bool {
	busy, idle := 0, 0
	for _, m := range b.members {
		switch {
		case !m.isUsable():
		case m.conn.idle():
			idle++
		default:
			busy++
		}
	}
	return b.Querying(busy, idle)
}

func (u *upstream) queryMembers() {
	w, b := u.worker, &u.barrier
	if len(b.held) == 0 {
		return
	}
	query, isDue := b.QueryDue(w.now, b.isQuerying())
	if !isDue {
		return
	}
	for _, m := range b.members {
		if !m.isUsable() {
			continue
		}
		m.conn.ask(infoCommand, func(reply []byte) {
			if b.Attest(query, m.RunIDs[0], w.now, string(reply)) {
				b.wakeHeld()
			}
		})
	}
}

// holdsForBarrier reports whether a held reply needs a barrier now.
func (u *upstream) holdsForBarrier() bool {
	w, b := u.worker, &u.barrier
	querying := b.isQuerying()
	for _, s := range b.held {
		if s.idle() {
			continue
		}
		at := b.BarrierAt(s.queue[s.head].probe, querying)
		if w.now >= at {
			return true
		}
		w.runWithin(at - w.now)
	}
	return false
}
