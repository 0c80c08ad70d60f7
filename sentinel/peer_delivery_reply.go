package sentinel

import (
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/forwarding"
)

// ackWaiter holds the reply to an operator's command until every connected peer has replied to the forwarded command,
// or forwarding.AckTimeout (1.5 s) has passed. It implements node, so the core runs it at its deadline.
//
// Rule: B-442.
type ackWaiter struct {
	scheduleEntry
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
	w.deadline = c.now.Mono + forwarding.AckTimeout
	w.act(c)
	c.touch(w) // schedules the deadline, or does nothing if act has replied and unscheduled w
}

func (w *ackWaiter) due(*Core) time.Duration { return w.deadline }

// act replies to the operator once no delivery is awaited or the deadline has passed.
func (w *ackWaiter) act(c *Core) {
	for ; w.settled < len(w.awaited) && c.now.Mono < w.deadline; w.settled++ {
		entry := w.awaited[w.settled]
		if state, _ := c.ackStatus(entry.peer, entry.delivery); state == forwarding.Awaited {
			return
		}
	}
	c.unschedule(w)
	for _, entry := range w.awaited {
		entry.delivery.waiter = nil
	}
	reply := Respond{ID: w.id, Value: w.logAndBuildReply(c)}
	if w.saved {
		reply.IfNotSaved = resp.Err(textNotSaved)
		// The write may have failed while the peers were awaited.
		if c.diskProblem().HasFailed() && c.durableSeq >= c.requiredSeq {
			reply.Value = reply.IfNotSaved
		}
	}
	c.emit(reply)
}

// logAndBuildReply logs the peers that have not acknowledged, and returns the reply. A command is defeated if so
// many peers lack it that they can elect a leader despite MAINTENANCE ON, or prevent an election despite OFF.
//
// Rule: B-442.
func (w *ackWaiter) logAndBuildReply(c *Core) resp.Value {
	var outcome forwarding.Outcome
	missing, named := map[*master]int{}, map[*link]bool{}
	for _, entry := range w.awaited {
		m, d := entry.peer.of, entry.delivery
		state, reason := c.ackStatus(entry.peer, d)
		if entry.peer.isDropped || !d.IsMissing(state) {
			continue
		}
		if outcome.Command == nil {
			outcome.Command = &d.Command
		}
		missing[m]++
		if outcome.DefeatedFor == "" && d.IsDefeated(missing[m], m.voters(), quorum.Need(m.voters(), m.options.Quorum)) {
			outcome.DefeatedFor, outcome.Command = m.clusterOrMasterName(), &d.Command
		}
		outcome.HasFailed = outcome.HasFailed || state == forwarding.Failed || state == forwarding.Awaited
		// Each Sentinel is named once, although it may be missing for many masters.
		if !named[entry.peer.link] && len(outcome.Reasons) < maxListedReasons {
			named[entry.peer.link] = true
			outcome.Reasons = append(outcome.Reasons, c.peerReason(entry.peer, reason))
		}
	}
	if outcome.Command == nil {
		return resp.OK
	}
	c.logLine(event.LevelWarning, outcome.LogLine())
	return outcome.Reply(w.force)
}
