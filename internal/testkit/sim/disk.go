package sim

import (
	"slices"
	"time"

	"gosentinel/conf"
	"gosentinel/sentinel"
)

// Disk holds the sentinel.conf of one Sentinel. A write replaces it as a
// whole, as rename does; it can take long, fail, never return or be lost.
type Disk struct {
	Latency time.Duration // what a write takes
	Jitter  time.Duration // added to it, at random below it
	Failing bool          // writes return an error and change nothing
	Stalled bool          // writes do not return until Unstall
	Lying   bool          // writes return before they are on disk; a crash loses the last one
	Torn    bool          // a crash during a write leaves the new content, not the old

	node    *Node
	saved   conf.State // what a restart finds
	sure    conf.State // what is on disk even if Lying
	seq     sentinel.Seq
	started time.Duration
	busy    bool
	dirty   bool
	failing bool          // the last job failed
	wait    time.Duration // from then to the next attempt
	retryAt time.Duration
	writing conf.State
	copies  map[*conf.Master]*conf.Master
	jobs    int  // begun, in all lives
	writes  int  // of them, real ones
	behind  bool // the last write failed
	// released says that effects were carried out without that write.
	released bool
}

// Saved is what the file says now.
func (d *Disk) Saved() conf.State { return d.saved }

// excused reports whether what this Sentinel says may not be on disk: its last
// write failed, and it carries on.
func (d *Disk) excused() bool { return d.behind && d.released }

// Writes is how many writes have begun.
func (d *Disk) Writes() int { return d.writes }

// want notes that there is something to write.
func (d *Disk) want() { d.dirty = true }

// Back-off between attempts after a failed write, as the daemon has it.
const (
	firstRetry = 100 * time.Millisecond
	lastRetry  = 10 * time.Second
)

// noSpace is why writes fail.
const noSpace = "No space left on device"

// probeTime is how long a start of the daemon waits for the disk.
const probeTime = time.Second

// probe is what a start of the daemon learns of the disk before its core is made:
// why its file cannot be written, or "". The process counts as started when it
// knows.
//
// Rule: E-45.
func (d *Disk) probe() (reason string) {
	switch {
	case d.Stalled || d.Latency >= probeTime:
		reason = "the test write did not complete within 1 second"
	case d.Failing:
		reason = noSpace
	default:
		return ""
	}
	d.failed()
	return reason
}

// kick starts a write if the disk is free and there is something to write, or
// if it is time to try again. While nothing has changed it is a probe: it writes
// nothing.
//
// Rule: R-8.
func (d *Disk) kick() {
	n := d.node
	if d.busy || n.core == nil || !d.dirty && !(d.failing && n.w.now >= d.retryAt) {
		return
	}
	d.busy, d.started, d.dirty = true, n.w.now, false
	d.jobs++
	state, seq := n.core.Durable()
	if d.seq = seq; seq > 0 {
		d.writing = d.snapshot(state)
		d.writes++
		if n.w.crashPoint(n, d.writes, false) {
			return
		}
	}
	d.finishLater()
}

func (d *Disk) finishLater() {
	if !d.Stalled {
		w := d.node.w
		w.after(d.Latency+w.rng.Duration(d.Jitter), d, uint64(d.jobs))
	}
}

// Unstall lets the write that hangs go on.
func (d *Disk) Unstall() {
	if !d.Stalled {
		return
	}
	d.Stalled = false
	if d.busy {
		d.finishLater()
	}
}

// fire is the end of job number num.
func (d *Disk) fire(num uint64) {
	if !d.busy || num != uint64(d.jobs) || d.Stalled {
		return
	}
	n := d.node
	d.busy = false
	reason := ""
	if d.Failing {
		reason = noSpace
		d.failed()
	} else {
		d.failing, d.wait = false, 0
	}
	seq, took := d.seq, n.w.now-d.started
	if seq > 0 {
		d.behind = d.failing
	}
	if seq > 0 && !d.failing {
		d.saved = d.writing
		if !d.Lying {
			d.sure = d.saved
		}
		n.w.check.saved(n)
		if n.w.crashPoint(n, d.writes, true) {
			return
		}
	}
	n.do(func() { n.written(seq, took, reason) })
}

// failed has a job tried again later.
func (d *Disk) failed() {
	n := d.node
	d.failing = true
	d.wait = min(max(firstRetry, 2*d.wait), lastRetry)
	d.retryAt = n.w.now + d.wait
	life := n.life
	n.w.after(d.wait, call(func() {
		if n.life == life {
			n.do(n.finish)
		}
	}), 0)
}

// crashed applies a crash of the process to a write in progress.
func (d *Disk) crashed() {
	if d.busy && d.seq > 0 && d.Torn && !d.Failing {
		d.saved, d.sure = d.writing, d.writing
		d.node.w.check.sync.saved(d.node)
	}
	if d.Lying {
		d.saved = d.sure
	}
	if d.excused() || d.Lying {
		d.node.w.check.tainted = true
		d.node.w.check.noteLostVotes(d.node)
	}
	d.behind = false
	d.busy, d.dirty, d.failing, d.wait = false, false, false, 0
}

// snapshot copies a state as it is now, so that a core that changes what it
// has handed on is found out by what a restart sees.
func (d *Disk) snapshot(s conf.State) conf.State {
	masters := make([]*conf.Master, len(s.Masters))
	fresh := make(map[*conf.Master]*conf.Master, len(s.Masters))
	for i, m := range s.Masters {
		c := d.copies[m]
		if c == nil {
			c = copyMaster(m)
		}
		fresh[m], masters[i] = c, c
	}
	d.copies = fresh
	s.Masters = masters
	return s
}

func copyMaster(m *conf.Master) *conf.Master {
	c := *m
	c.Options = m.Options.Clone()
	c.Replicas = slices.Clone(m.Replicas)
	c.Sentinels = slices.Clone(m.Sentinels)
	if m.AuthPass != nil {
		c.AuthPass = new(*m.AuthPass)
	}
	if m.AuthUser != nil {
		c.AuthUser = new(*m.AuthUser)
	}
	return &c
}
