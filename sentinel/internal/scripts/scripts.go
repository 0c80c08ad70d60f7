package scripts

import (
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
)

// Limits of the queue, as in Redis Sentinel.
const (
	MaxQueued   = 256 // includes running jobs
	MaxRunning  = 16
	MaxAttempts = 10
)

// Rank decides which jobs a full queue drops first: those of the lowest rank.
//
// Rule: B-923.
type Rank uint8

// The ranks, from lowest to highest.
const (
	Observation  Rank = iota // an observed state or a received message, which can repeat without limit
	FailoverStep             // a step of a failover
	MasterSwitch             // clients must connect to another master
)

// Job is one call of a script, including its retries. The caller of Add sets the first four fields.
type Job struct {
	Rank    Rank
	Argv    []string
	StartAt time.Duration // the earliest time of the next attempt
	HeldFor string        // the master whose next configuration may cancel the job (M-57), or ""

	ID       uint64 // of the latest attempt; 0 before the first
	Attempts int
	Running  bool
	PID      int           // 0 until the process has started
	Since    time.Duration // when the latest attempt started
	killed   bool
}

// Queue holds the jobs, oldest first. The zero value is empty.
type Queue struct {
	jobs    []*Job
	running int
	lastID  uint64
}

// Jobs returns the waiting and running jobs, oldest first. The caller must not change them.
func (q *Queue) Jobs() []*Job { return q.jobs }

// Running returns the number of running jobs.
func (q *Queue) Running() int { return q.running }

// Add queues a job. A full queue drops the oldest waiting job of the lowest rank, which may be the new one.
//
// Rule: B-923.
func (q *Queue) Add(job Job) {
	q.jobs = append(q.jobs, &job)
	if len(q.jobs) <= MaxQueued {
		return
	}
	drop := len(q.jobs) - 1
	for k := drop - 1; k >= 0; k-- {
		if j := q.jobs[k]; !j.Running && j.Rank <= q.jobs[drop].Rank {
			drop = k
		}
	}
	q.jobs = slices.Delete(q.jobs, drop, drop+1)
}

// Order tells the caller to start or to kill the process of a job.
type Order struct {
	Job  *Job
	Kill bool
}

// Advance returns the starts and kills that are due, in queue order, and records them as issued.
func (q *Queue) Advance(now, maxRuntime time.Duration) []Order {
	var orders []Order
	for _, j := range q.jobs {
		switch {
		case q.startDue(j) <= now:
			q.start(j, now)
			orders = append(orders, Order{Job: j})
		case j.killDue(maxRuntime) <= now:
			j.killed = true
			orders = append(orders, Order{Job: j, Kill: true})
		}
	}
	return orders
}

// Due returns when Advance is needed next.
func (q *Queue) Due(maxRuntime time.Duration) time.Duration {
	next := quorum.DistantFuture
	for _, j := range q.jobs {
		next = min(next, q.startDue(j), j.killDue(maxRuntime))
	}
	return next
}

// startDue returns when j starts. At the limit of running jobs, it waits for an exit instead of a time.
func (q *Queue) startDue(j *Job) time.Duration {
	if j.Running || q.running >= MaxRunning {
		return quorum.DistantFuture
	}
	return j.StartAt
}

func (q *Queue) start(j *Job, now time.Duration) {
	invariant.That(!j.Running && q.running < MaxRunning, "B-923", "starting a script that is already running or exceeds the limit")
	q.lastID++
	j.ID = q.lastID
	j.Running, j.killed, j.PID = true, false, 0
	j.Since = now
	j.Attempts++
	q.running++
}

// killDue returns when j exceeds its runtime. That counts from the start of the process, which
// may have waited for a write.
//
// Rule: B-925.
func (j *Job) killDue(maxRuntime time.Duration) time.Duration {
	if !j.Running || j.PID == 0 || j.killed {
		return quorum.DistantFuture
	}
	return j.Since + maxRuntime + 1
}

// Find returns the running job with that ID, or nil.
func (q *Queue) Find(id uint64) *Job {
	for _, j := range q.jobs {
		if j.Running && j.ID == id {
			return j
		}
	}
	return nil
}

// Started records the process of a running job.
func (j *Job) Started(now time.Duration, pid int) { j.PID, j.Since = pid, now }

// Exited records the end of a process, and reports whether the job has failed permanently.
// A signal or exit code 1 schedules a retry, whose delay doubles with each attempt.
//
// Rule: B-924.
func (q *Queue) Exited(j *Job, code, signal int, now, retryDelay time.Duration) (failed bool) {
	invariant.That(j.Running && q.running > 0, "B-924", "a script that was not running has ended")
	q.running--
	j.Running, j.PID = false, 0
	retryable := signal != 0 || code == 1
	if retryable && j.Attempts < MaxAttempts {
		j.StartAt = now + retryDelay<<(j.Attempts-1)
		return false
	}
	q.jobs = slices.DeleteFunc(q.jobs, func(other *Job) bool { return other == j })
	return retryable || code != 0
}

func (j *Job) isHeldFor(master string) bool {
	return j.HeldFor != "" && j.HeldFor == master && j.Attempts == 0
}

// ReleaseHeld makes the jobs that are held for a master due now.
//
// Rule: M-57.
func (q *Queue) ReleaseHeld(master string, now time.Duration) {
	for _, j := range q.jobs {
		if j.isHeldFor(master) {
			j.HeldFor, j.StartAt = "", now
		}
	}
}

// DropHeld cancels the jobs that are held for a master.
//
// Rule: M-57.
func (q *Queue) DropHeld(master string) {
	q.jobs = slices.DeleteFunc(q.jobs, func(j *Job) bool { return j.isHeldFor(master) })
}

// Pending returns the reply of SENTINEL PENDING-SCRIPTS.
//
// Rule: K-2.14.
func (q *Queue) Pending(now time.Duration) resp.Value {
	list := make([]resp.Value, 0, len(q.jobs))
	for _, j := range q.jobs {
		argv := make([]resp.Value, len(j.Argv))
		for i, arg := range j.Argv {
			argv[i] = resp.Str(arg)
		}
		flags, clock, span := "scheduled", "run-delay", max(0, j.StartAt-now)
		if j.Running {
			flags, clock, span = "running", "run-time", now-j.Since
		}
		list = append(list, resp.Pairs(
			resp.Str("argv"), resp.List(argv...),
			resp.Str("flags"), resp.Str(flags),
			resp.Str("pid"), resp.Str(strconv.Itoa(j.PID)),
			resp.Str(clock), resp.Str(strconv.FormatInt(span.Milliseconds(), 10)),
			resp.Str("retry-num"), resp.Str(strconv.Itoa(j.Attempts)),
		))
	}
	return resp.List(list...)
}
