package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/disk"
)

// writeReturned records the end of a write, and announces the end of a stall. With strict durability, a failed write
// counts as in progress until a retry succeeds. DiskSick tells the daemon whether a required change is still blocked.
func (c *Core) writeReturned(in Persisted) {
	d := &c.disk
	wasStalled := d.Stalled
	mustBeRetried := in.failed() && in.Seq > 0 && c.StrictDurability()
	d.Finish(uint64(in.Seq), mustBeRetried)
	// The daemon immediately writes what has changed in the meantime.
	if !d.Failing && uint64(c.seq) > d.Returned {
		d.Begin(c.now.Mono, c.totalStallTime)
	}
	if !wasStalled {
		return
	}
	c.emitNow(DiskSick{On: d.Blocking})
	if !d.Stalled {
		c.warnNow(disk.Recovered(in.Took))
		c.touchAll()
	}
}

// diskDue returns when checkDisk must act: once a write has taken a second, not counting this process's own stalls, and
// again when a required change, such as a vote, begins to wait behind a stalled write for which nothing waited.
func (c *Core) diskDue() time.Duration {
	return c.disk.Due(c.now.Mono, c.totalStallTime, c.requiredSeq > c.durableSeq)
}

// diskProblem returns why the state is not saved. It includes advisory writes, because the next vote would fail
// in the same way.
func (c *Core) diskProblem() disk.Problem {
	return disk.Problem{Error: c.saveError, IsStalled: c.disk.Stalled}
}

// checkDisk detects a write that is taking too long. A Sentinel that cannot save can neither vote nor lead, and the
// state that it reports may be outdated. So it starts no election and stops renewing votes. If a required write hangs,
// it also stops replying, as Redis Sentinel does, so that clients try another Sentinel. It still adopts the
// configurations that peers announce.
//
// Rule: R-8, E-14, E-17.
func (c *Core) checkDisk() {
	if c.now.Mono < c.diskDue() {
		return
	}
	text := c.disk.Expire(c.requiredSeq > c.durableSeq)
	if c.disk.Blocking {
		// A disk that returns errors prevents leading, but not replying.
		c.emitNow(DiskSick{On: true, Silent: !c.disk.Failing})
	}
	c.warnNow(text)
	c.touchAll()
}

// warnNow logs a warning without waiting for pending writes. An ordinary log line could be held back by the disk it warns of.
func (c *Core) warnNow(text string) {
	c.emitNow(Emit{event.Event{Payload: text, Level: event.LevelWarning, LogOnly: true}})
}

// diagnostics are the commands that change nothing, and on whose replies no vote or lease depends.
var diagnostics = strings.Fields(`info role sentinel|ckquorum sentinel|clusters sentinel|explain sentinel|findings sentinel|info-cache
	sentinel|master sentinel|masters sentinel|pending-scripts sentinel|replicas sentinel|sentinels sentinel|slaves`)

// requestWithoutDisk handles a command while writes fail under strict durability, which can last for days. Replies normally
// wait for the write. Those to diagnostic commands are released immediately, so that an operator can find the cause.
//
// Rule: R-8.
func (c *Core) requestWithoutDisk(in Request, h handler) {
	name := in.Command.FullName
	isDiagnostic := slices.Contains(diagnostics, name)
	// Clients find the master with some of these commands, and a restart would forget that promotion.
	hidesPromotion := slices.ContainsFunc(c.masters, func(m *master) bool {
		return m.lastPromotion.seq > c.durableSeq && m.lastPromotion.epoch == m.configEpoch
	})
	// Supervisors and proxies repeat these, and the waiting replies would fill the outbox.
	isPolled := name == "sentinel|register" || name == "sentinel|lease"
	switch {
	case isDiagnostic && !hidesPromotion:
		first := len(c.effects)
		h.run(c, in)
		for k := first; k < len(c.effects); k++ {
			_, isReply := c.effects[k].Action.(Respond)
			if isReply {
				c.effects[k].After = 0
			}
		}
	case isDiagnostic, isPolled && c.disk.Blocking:
		c.emitNow(Respond{ID: in.ID, Value: resp.Err("ERR This Sentinel cannot save its state: " + c.saveError)})
	default:
		h.run(c, in)
	}
}
