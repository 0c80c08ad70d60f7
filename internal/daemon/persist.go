package daemon

import (
	"bytes"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/sys/safefile"
	"gosentinel/internal/sys/strerror"
	"gosentinel/sentinel"
)

// saveJob is one write, of the state that seq covers. While nothing has changed,
// at seq 0, it is a probe: it writes nothing, and finds out whether it could.
type saveJob struct {
	state conf.State
	seq   sentinel.Seq
	begun time.Time
	// required is the latest change that is more than a new data history, which Redis Sentinel would not write.
	required sentinel.Seq
}

// saveResult is how a saveJob ended.
type saveResult struct {
	seq  sentinel.Seq
	took time.Duration
	err  error
}

// persister rewrites the config file on a goroutine of its own, one job at a
// time.
type persister struct {
	writer *safefile.Writer
	log    *slog.Logger
	path   string // of the file that is written
	values conf.Values
	users  func() []string
	backup []byte            // the state file as loaded, if it is to be copied before the first write
	hears  func(*conf.State) // receives each state that is written; may be nil
	jobs   chan saveJob      // the loop has at most one job in progress
	report func(saveResult)  // called from the persister's goroutine

	reloaded atomic.Pointer[conf.Config] // replaces values after SENTINEL RELOAD

	known      []byte       // the file at startup, or as last written
	written    sentinel.Seq // covered by the last write
	hasSkipped bool         // since the last write
	reserves   bool         // see needsReserve
}

// probeTime is how long a start waits to know whether its file can be written: as
// long as a disk may take before it is sick.
const probeTime = time.Second

// errNoAnswer is how a probe has failed that does not return within probeTime.
var errNoAnswer = errors.New("the test write did not complete within 1 second")

// start runs a probe and then the jobs until the channel is closed, and returns the probe's result. A
// probe that hangs delays only the jobs.
//
// Rule: E-45.
func (p *persister) start() saveResult {
	probe := saveJob{begun: time.Now()}
	first := make(chan saveResult, 1)
	go func() {
		p.known, _ = p.writer.Read(p.path) // the probe reports an error
		first <- p.do(probe)
		p.reserve()
		for job := range p.jobs {
			p.report(p.do(job))
			p.reserves = p.reserves || needsReserve(&job.state)
			p.reserve()
		}
	}()
	select {
	case r := <-first:
		return r
	case <-time.After(probeTime):
		p.told(probe, errNoAnswer)
		return saveResult{took: probeTime, err: errNoAnswer}
	}
}

// needsReserve reports whether a failed save would stop writes or failovers. Other Sentinels continue
// without saving, as Redis Sentinel does, and get no second file.
//
// Rule: R-8.
func needsReserve(state *conf.State) bool {
	isSynchronous := slices.ContainsFunc(state.Masters, func(m *conf.Master) bool { return m.SyncReplicas > 0 })
	return state.Leases || state.StrictDurability || isSynchronous
}

func (p *persister) reserve() {
	if p.reserves {
		p.writer.Reserve(p.path, len(p.known))
	}
}

// do carries out one job.
func (p *persister) do(job saveJob) saveResult {
	var err error
	if job.seq == 0 {
		err = p.writer.Probe(p.path)
	} else {
		if p.hears != nil {
			p.hears(&job.state)
		}
		err = p.write(job)
	}
	if errors.Is(err, errSkipped) {
		return saveResult{seq: job.seq}
	}
	p.told(job, err)
	return saveResult{job.seq, time.Since(job.begun), err}
}

// write rewrites the file on disk now.
//
// Rule: C-92, R-23.
func (p *persister) write(job saveJob) error {
	// Read the file each time, as Redis Sentinel does, so that an operator's edits are kept (C-93).
	old, err := p.writer.Read(p.path)
	if err != nil {
		return err
	}
	isEdited := old != nil && !bytes.Equal(old, p.known)
	if isEdited && job.required <= p.written {
		return p.updateEditedFile(old, job.state)
	}
	if p.backup != nil {
		p.saveBackup()
		p.backup = nil
	}
	next := p.render(old, job.state)
	if err := conf.CheckSize(next); err != nil {
		return err // the next start would refuse the file
	}
	if err := p.writer.Save(p.path, next); err != nil {
		return err
	}
	if isEdited && undoesEdit(p.known, old, next) {
		p.log.Warn("This save has replaced an edit of " + p.path + " with the running configuration. To apply the edit, stop the Sentinel, repeat the edit and start it")
	}
	p.known, p.written, p.hasSkipped = next, job.seq, false
	return nil
}

// render returns the content that replaces old.
func (p *persister) render(old []byte, state conf.State) []byte {
	var users []string
	if p.users != nil {
		users = p.users()
	}
	values := p.values
	if cfg := p.reloaded.Load(); cfg != nil {
		values, state.Main = cfg.Values, cfg.State.Main
	}
	return conf.Rewrite(old, values, users, state)
}

// configured returns the values of the config file that is in use.
func (p *persister) configured() conf.Values {
	if cfg := p.reloaded.Load(); cfg != nil {
		return cfg.Values
	}
	return p.values
}

// told logs how a job ended.
//
// Rule: C-106, C-109.
func (p *persister) told(job saveJob, err error) {
	switch {
	case err != nil:
		p.log.Warn("WARNING: Sentinel was not able to save the new configuration on disk!!!: " + strerror.Text(err))
	case job.seq > 0:
		p.log.Debug("Rewritten config file (" + p.path + ") successfully")
		p.log.Info("Sentinel new configuration saved on disk")
	}
}

// Back-off between attempts after a failed write: soon enough for a disk that
// was full for a moment and for proxies, which are promised nothing till then,
// rare enough for a log that shows every attempt.
const (
	firstRetry = 100 * time.Millisecond
	lastRetry  = 10 * time.Second
)

// dirt is the loop's account of what must be written. Its methods are called
// on the loop.
type dirt struct {
	newest  sentinel.Seq  // of the last change
	tried   sentinel.Seq  // covered by the last write begun
	busy    bool          // a job is in progress
	settled bool          // a job has come back, or the probe of the start failed
	failing bool          // the last job failed
	wait    time.Duration // from the last failure to the next attempt
	retryAt time.Duration // Mono time of it
}

// next reports whether a job is to be begun now.
//
// Rule: R-8, a failed write is retried until it succeeds.
func (d *dirt) next(now time.Duration) bool {
	// A change does not wait for the back-off of an earlier failure: the disk may be well again.
	return !d.busy && (d.newest > d.tried || d.failing && now >= d.retryAt)
}

// begun notes that the write of all up to seq was begun.
func (d *dirt) begun(seq sentinel.Seq) { d.busy, d.tried = true, seq }

// done takes the result of a job.
func (d *dirt) done(r saveResult, now time.Duration) {
	d.busy, d.settled = false, true
	d.failing = r.err != nil
	if !d.failing {
		d.wait = 0
		return
	}
	d.wait = min(max(firstRetry, 2*d.wait), lastRetry)
	d.retryAt = now + d.wait
}

// deadline is when next must be asked again, if that is known.
func (d *dirt) deadline() (at time.Duration, ok bool) {
	return d.retryAt, d.failing && !d.busy
}
