package sentinel

import (
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/problems"
)

// ackWaiter holds the reply to an operator's command until every connected peer has
// replied to the forwarded command, or ackTimeout has passed. It is a node.
//
// Rule: B-442.
type ackWaiter struct {
	place
	id       ReqID
	saved    bool // the command changes the configuration file
	force    bool // the operator accepts unreachable peers
	deadline time.Duration
	awaited  []peerDelivery // grouped by master
	settled  int            // how many of them, from the first, are no longer awaited
}

type peerDelivery struct {
	peer     *peer
	delivery *delivery
}

func (w *ackWaiter) add(p *peer, d *delivery) {
	d.waiter = w
	w.awaited = append(w.awaited, peerDelivery{p, d})
}

// awaitAcks replies to w's request now if no peer is awaited, otherwise later.
func (c *Core) awaitAcks(w *ackWaiter) {
	w.deadline = c.now.Mono + ackTimeout
	w.act(c)
	c.touch(w)
}

func (w *ackWaiter) due(*Core) time.Duration { return w.deadline }

func (w *ackWaiter) act(c *Core) {
	for ; w.settled < len(w.awaited) && c.now.Mono < w.deadline; w.settled++ {
		x := w.awaited[w.settled]
		if state, _ := c.ackStatus(x.peer, x.delivery); state == ackAwaited {
			return
		}
	}
	c.drop(w)
	for _, x := range w.awaited {
		x.delivery.waiter = nil
	}
	reply := Respond{ID: w.id, Value: w.logAndBuildReply(c)}
	if w.saved {
		reply.IfNotSaved = resp.Err(textNotSaved)
		// The write may have failed while the peers were awaited.
		if c.saveError != "" && c.durableSeq >= c.requiredSeq {
			reply.Value = reply.IfNotSaved
		}
	}
	c.emit(reply)
}

// logAndBuildReply logs the peers that have not acknowledged, and returns the reply.
//
// Rule: B-442.
func (w *ackWaiter) logAndBuildReply(c *Core) resp.Value {
	var reasons []string
	var first *delivery
	var decisive *master // a master for which the missing peers change the outcome of maintenance
	missing, named, failed := map[*master]int{}, map[*link]bool{}, false
	for _, x := range w.awaited {
		m, d := x.peer.of, x.delivery
		state, reason := c.ackStatus(x.peer, d)
		if x.peer.gone || !d.missing(state) {
			continue
		}
		if first == nil {
			first = d
		}
		missing[m]++
		if decisive == nil && d.decides(m, missing[m]) {
			decisive, first = m, d
		}
		failed = failed || state == ackFailed || state == ackAwaited
		if !named[x.peer.link] && len(reasons) < reasonsTold {
			named[x.peer.link] = true
			reasons = append(reasons, c.peerReason(x.peer, reason))
		}
	}
	if first == nil {
		return resp.OK
	}
	by := "not acknowledged by " + strings.Join(reasons, ". ")
	c.logLine(event.LevelWarning, "SENTINEL "+strings.Join(first.words, " ")+" is "+by)
	switch maintenance := first.kind == deliverMaintenanceOn || first.kind == deliverMaintenanceOff; {
	case decisive != nil && first.kind == deliverMaintenanceOn:
		return resp.Err("ERR Maintenance of '" + problems.Printable(decisive.familyName()) + "' is set on this Sentinel but is not effective: " + by)
	case decisive != nil:
		return resp.Err("ERR Maintenance of '" + problems.Printable(decisive.familyName()) + "' is off on this Sentinel but may still block a failover: " + by)
	case maintenance, w.force && !failed:
		return resp.OK
	case failed:
		return resp.Err("ERR Applied on this Sentinel but " + by)
	}
	return resp.Status("OK on this Sentinel but " + by)
}

// decides reports whether n peers of m without d defeat its purpose: they can elect a
// leader despite ON, or prevent an election despite OFF.
func (d *delivery) decides(m *master, n int) bool {
	need := quorum.Need(m.voters(), m.options.Quorum)
	switch d.kind {
	case deliverMaintenanceOn:
		return n >= need
	case deliverMaintenanceOff:
		return m.voters()-n < need
	}
	return false
}
