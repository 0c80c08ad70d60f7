package sentinel

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/event"
)

// sickAfter is how long one write may be under way before its disk counts as
// sick: far longer than a slow disk takes, and as long as the other Sentinels
// can wait.
const sickAfter = time.Second

// disk is what is known of the disk. The shell writes one state at a time and
// begins with the next as soon as one has returned and something is dirty, so
// the core knows when the write under way began.
//
// Rule: R-8, E-14, E-17.
type disk struct {
	told    Seq           // covered by the last write that has returned, well or not
	began   time.Duration // the write under way; never = none
	stall   time.Duration // Core.stalled then
	failing bool          // strict-durability: what waits has not been written yet, but the disk answers
	unsaved bool          // a write that was not merely advisory has failed, and none has succeeded since
	stuck   bool          // it has been so for too long, so this Sentinel does not lead
	sick    bool          // and more than an advisory change is waiting
}

// writeBegins notes that the state has become dirty: if no write is under way,
// one begins now.
func (c *Core) writeBegins() {
	if d := &c.disk; d.began == never {
		d.began, d.stall = c.now.Mono, c.stalled
	}
}

// writeReturned notes that a write has come back. What became dirty meanwhile
// is written next, at once. Under strict-durability one that failed is tried
// again later, and nothing is settled till then.
func (c *Core) writeReturned(in Persisted) {
	d := &c.disk
	d.told = max(d.told, in.Seq)
	if in.Reason != "" && in.Seq > 0 && c.StrictDurability() {
		d.failing = true
	} else {
		d.failing, d.began = false, never
		if c.seq > d.told {
			c.writeBegins()
		}
	}
	if !d.stuck {
		return
	}
	// One that answers with errors is no longer stuck, but under strict-durability still keeps from
	// leading.
	d.stuck, d.sick = d.failing, d.sick && d.failing
	c.emitNow(DiskSick{On: d.sick})
	if !d.stuck {
		c.warnNow(fmt.Sprintf("Configuration file writes have recovered; the last write took %d ms", in.Took.Milliseconds()))
		c.touchAll()
	}
}

// diskDue is when the disk counts as sick if it does not answer before. Our own
// stalls are left out: its answer may lie there unread.
func (c *Core) diskDue() time.Duration {
	d := &c.disk
	switch {
	case d.sick, d.began == never:
		return farAway
	case !d.stuck:
		return d.began + c.stalled - d.stall + sickAfter + 1
	case c.requiredSeq > c.durableSeq:
		return c.now.Mono
	}
	return farAway
}

// diskProblem says why the state is not saved, or returns "". It includes advisory writes, because
// the next vote would fail in the same way.
func (c *Core) diskProblem() string {
	if c.saveError == "" && c.disk.stuck {
		return "a write has stalled for more than a second"
	}
	return c.saveError
}

// checkDisk looks whether the write under way takes too long. A Sentinel with a
// sick disk can neither vote nor lead, and what it says of itself may be old:
// it stands for no election, lets its voters go, and to clients and peers it
// looks as stuck as the original is then. What it hears it follows all the same.
//
// Rule: R-8, E-14, E-17.
func (c *Core) checkDisk() {
	if c.now.Mono < c.diskDue() {
		return
	}
	d := &c.disk
	d.stuck = true
	if c.requiredSeq <= c.durableSeq {
		c.warnNow("The data history has not been saved for more than a second. This Sentinel keeps serving, but cannot vote or lead a failover until the write completes. Check the disk")
		c.touchAll()
		return
	}
	d.sick = true
	// A disk that answers with errors keeps us from leading, but not from answering.
	c.emitNow(DiskSick{On: true, Silent: !d.failing})
	text := "A configuration file write has stalled for more than a second. This Sentinel does not reply to clients or peers, or lead a failover, until it completes. Check the disk"
	if d.failing {
		text = "Configuration file writes have been failing for more than a second. This Sentinel does not lead a failover until one succeeds. Check disk space and permissions"
	}
	c.warnNow(text)
	c.touchAll()
}

// warnNow writes a warning to the log, whatever is not on disk yet.
func (c *Core) warnNow(text string) {
	c.emitNow(Emit{event.Event{Payload: text, Level: event.LevelWarning, LogOnly: true}})
}

// diagnostics are the commands that change nothing, and on whose replies no vote or lease depends.
var diagnostics = strings.Fields(`info role sentinel|ckquorum sentinel|clusters sentinel|explain sentinel|findings sentinel|info-cache
	sentinel|master sentinel|masters sentinel|pending-scripts sentinel|replicas sentinel|sentinels sentinel|slaves`)

// requestWithoutDisk handles a command while a change cannot be saved, which can last for days.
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
		first := len(c.out)
		h.run(c, in)
		for k := first; k < len(c.out); k++ {
			_, isReply := c.out[k].Action.(Respond)
			if isReply {
				c.out[k].After = 0
			}
		}
	case isDiagnostic, isPolled && c.disk.sick:
		c.emitNow(Respond{ID: in.ID, Value: resp.Err("ERR This Sentinel cannot save its state: " + c.saveError)})
	default:
		h.run(c, in)
	}
}
