package health

import "time"

const (
	// longFsync is how long one fsync may be pending. It exceeds the 2 s after which a server that
	// receives writes counts a delay itself.
	longFsync = 3 * time.Second
	// stallGap is the time without a delay that ends a stall. A hung disk causes one every 2 s.
	stallGap = 4 * time.Second
	// persistentStall is the time from the first delay to the latest that justifies a switchover. It
	// takes four delays, or about 8 s of a hung disk, which a burst of other I/O rarely causes.
	persistentStall = 5 * time.Second
	// recoveryTime is how long a disk must go without a delay to count as healthy. It exceeds the time
	// to detect a persistent stall, so disks that stall together never replace each other.
	recoveryTime = 15 * time.Second
	// masterRecoveryTime applies to a master that was demoted during a stall. The master's load may have
	// caused that stall, and the role would otherwise move back and forth.
	masterRecoveryTime = 10 * time.Minute
)

// Fsyncs detects a disk that does not complete the fsyncs of a server's append-only file. With
// appendfsync everysec, such a server keeps acknowledging writes. The zero value has seen no INFO.
//
// Rule: SY-24.
type Fsyncs struct {
	// These describe the previous INFO.
	enabled      bool
	saving       bool
	wasMaster    bool
	delays       int64
	fileBytes    int64
	pending      bool
	pendingSince time.Duration

	inStall               bool
	firstDelay, lastDelay time.Duration
	progressed            bool // an fsync has completed since lastDelay
	healthyAt             time.Duration
}

// Observe takes the next INFO of one server process.
func (f *Fsyncs) Observe(info string, now time.Duration) {
	if field(info, "aof_enabled") != "1" {
		*f = Fsyncs{healthyAt: f.healthyAt}
		return
	}
	delays, fileBytes := number(info, "aof_delayed_fsync"), number(info, "aof_current_size")
	pending := number(info, "aof_pending_bio_fsync") > 0
	if !f.enabled {
		f.enabled, f.delays = true, delays // earlier delays can be of any age
	}
	// While an fsync is pending, the server extends its file only when it counts a delay.
	sameFsync := pending && f.pending && fileBytes == f.fileBytes
	if !sameFsync {
		f.pendingSince = now
	}
	switch {
	case delays > f.delays, now-f.pendingSince >= longFsync:
		f.noteDelay(now)
	case !sameFsync:
		f.progressed = true
		f.inStall = f.inStall && now-f.lastDelay < stallGap
	}
	f.delays, f.fileBytes, f.pending = delays, fileBytes, pending
	f.saving = failedFile(info) == ""
	isMaster := field(info, "role") == "master"
	if f.inStall && f.wasMaster && !isMaster {
		f.healthyAt = now + masterRecoveryTime
	}
	f.wasMaster = isMaster
}

func (f *Fsyncs) noteDelay(now time.Duration) {
	if !f.inStall {
		f.inStall, f.firstDelay = true, now
	}
	f.lastDelay, f.progressed = now, false
	f.healthyAt = max(f.healthyAt, now+recoveryTime)
}

// Delayed reports whether an fsync was delayed recently, so that the next INFO may show a stall.
func (f *Fsyncs) Delayed() bool { return f.inStall }

// Stalled reports whether fsyncs are delayed repeatedly. A single delay is common on a busy disk.
func (f *Fsyncs) Stalled() bool { return f.inStall && f.lastDelay > f.firstDelay }

// Persistent reports whether a stall has lasted long enough to replace a master, and still continues.
func (f *Fsyncs) Persistent() bool {
	continues := f.inStall && f.pending && !f.progressed
	return continues && f.lastDelay-f.firstDelay >= persistentStall
}

// Healthy reports whether the server writes an append-only file, and has had no recent delay.
func (f *Fsyncs) Healthy(now time.Duration) bool { return f.saving && now >= f.healthyAt }
