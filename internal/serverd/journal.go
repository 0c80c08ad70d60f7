package serverd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"gosentinel/internal/data/journal"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
)

// This file drives the journal. It has goroutines of its own, so that readiness and stops never wait for it.
//
// Rule: M-81.

// samplePhases are the times within each second at which the server is sampled. A second can be restored
// if samples on both sides of its end agree, so two of them are close to it.
var samplePhases = []time.Duration{2 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond, 750 * time.Millisecond, 970 * time.Millisecond}

const (
	// prunePeriod limits what a server can write between two checks of the free space.
	prunePeriod = 200 * time.Millisecond
	// problemSamples is how many samples in a row must fail. One can overlap a rewrite or a deletion.
	problemSamples = 3
)

var (
	errNoTimestamps = errors.New("it needs Redis 7.0 or later, or Valkey")
	errNoAppendOnly = errors.New("it needs appendonly yes")
)

// journaling is what the supervisor's goroutines share.
type journaling struct {
	store   *journal.Store // nil if the journal is off
	problem atomic.Pointer[error]
	voters  atomic.Pointer[voters]
	// hasAppendOnly is what the configuration says. A server also turns the file off during a full sync.
	hasAppendOnly atomic.Bool
}

// voters are the Sentinels that replied to the latest registration.
type voters struct {
	addresses map[string]string // by ID
	majority  int
}

// openJournal runs before the server starts.
func (s *supervisor) openJournal() {
	if s.Journal.Age > 0 {
		s.journal.store = journal.Recover(s.data.files.manifest, s.Journal, s.Log)
		s.shareWithJournal(nil)
		return
	}
	dir := journal.Dir(s.data.files.manifest)
	if modifiedAt(dir).IsZero() {
		return
	}
	s.Log.Info("deleting the journal, because it has been turned off", "directory", dir)
	err := os.RemoveAll(dir)
	if err != nil {
		s.Log.Warn("cannot delete the journal", "error", err)
	}
}

// shareWithJournal takes the reports in the order of s.known.
func (s *supervisor) shareWithJournal(reports []membership.Report) {
	v := &voters{addresses: map[string]string{}, majority: membership.Majority(reports)}
	for k, r := range reports {
		if r.SentinelID != "" {
			v.addresses[r.SentinelID] = s.known[k]
		}
	}
	s.journal.voters.Store(v)
	s.journal.hasAppendOnly.Store(s.config.persistence() == membership.AppendOnlyFile)
}

// journalSummary returns the text of the condition journal, or "".
func (s *supervisor) journalSummary() string {
	if s.journal.store == nil {
		return ""
	}
	summary := s.journal.store.Summary()
	problem := s.journal.problem.Load()
	if problem != nil {
		summary.Problem = fmt.Sprintf("%.250v", *problem)
		summary.Unsupported = errors.Is(*problem, errNoTimestamps)
	}
	if s.rewriter.problem.Load() != nil {
		summary.Problem = "the append-only file needs a rewrite after a failed write; free disk space"
	}
	return summary.String()
}

func untilNextSample(now time.Time) time.Duration {
	elapsed := time.Duration(now.Nanosecond())
	for _, phase := range samplePhases {
		if phase > elapsed {
			return phase - elapsed
		}
	}
	return time.Second + samplePhases[0] - elapsed
}

func (s *supervisor) keepJournal(ctx context.Context) {
	store := s.journal.store
	if store == nil {
		return
	}
	go func() {
		for pause(ctx, prunePeriod) {
			store.Prune()
		}
	}()
	sampler := journalSampler{supervisor: s, recorder: store.NewRecorder()}
	for failures := 0; pause(ctx, untilNextSample(time.Now())); {
		err := sampler.sample(ctx)
		if err == nil {
			failures = 0
			s.journal.problem.Store(nil)
			continue
		}
		failures++
		if failures < problemSamples {
			continue
		}
		previous := s.journal.problem.Swap(&err)
		if previous == nil {
			s.Log.Warn("the journal is not recording", "reason", err)
		}
		if errors.Is(err, errNoTimestamps) {
			return
		}
	}
}

type journalSampler struct {
	*supervisor
	recorder  *journal.Recorder
	sentinels *survey.Asker // or nil
	// mustReconnect says that the credentials of sentinels may have changed.
	mustReconnect atomic.Bool
}

func (j *journalSampler) sample(ctx context.Context) error {
	var info reply.Fields
	var unfit error
	err := j.recorder.Sample(func() reply.Fields {
		info, unfit = j.stampedInfo(ctx)
		return info
	})
	if unfit != nil {
		j.recorder.Interrupt()
		return unfit
	}
	if err != nil || info == nil {
		return err
	}
	if j.recorder.NeedsConfirmation() && j.isNamedMaster(ctx, info["run_id"]) {
		return j.recorder.Confirm()
	}
	return nil
}

// stampedInfo returns the INFO of a server that writes timestamps, or nil. It turns them on at run time,
// because Redis 6.2 would not start with that directive.
func (j *journalSampler) stampedInfo(ctx context.Context) (reply.Fields, error) {
	const setting = "aof-timestamp-enabled"
	info, err := j.infoFields(ctx)
	switch {
	case err != nil:
		return nil, nil // the Sentinels report an unresponsive server
	case strings.HasPrefix(info["redis_version"], "6."):
		return nil, errNoTimestamps
	case !j.journal.hasAppendOnly.Load():
		return nil, errNoAppendOnly
	case info["aof_enabled"] != "1" && timeline.Sample{Info: info}.HasCurrentData():
		return nil, errNoAppendOnly
	}
	answer, err := j.command(ctx, "CONFIG", "GET", setting)
	switch {
	case survey.Code(err) == "ERR":
		return nil, errors.New("it needs the command CONFIG")
	case err != nil:
		return nil, nil
	case reply.FieldsOf(answer)[setting] == "yes":
		return info, nil
	}
	j.recorder.Interrupt()
	_, err = j.command(ctx, "CONFIG", "SET", setting, "yes")
	return nil, err
}

// isNamedMaster returns as soon as a majority of the Sentinels has named the process as their live master.
func (j *journalSampler) isNamedMaster(ctx context.Context, runID string) bool {
	if j.mustReconnect.Swap(false) && j.sentinels != nil {
		j.sentinels.Close()
		j.sentinels = nil
	}
	if j.sentinels == nil {
		login, err := j.Login()
		if err != nil {
			return false // the registration reports it
		}
		j.sentinels = survey.New(login)
	}
	v, client := j.journal.voters.Load(), j.sentinels
	replies := make(chan survey.Answer, len(v.addresses))
	for _, address := range v.addresses {
		go func() {
			ctx, cancel := context.WithTimeout(ctx, serverReplyTimeout)
			defer cancel()
			value, err := client.Ask(ctx, address, "SENTINEL", "MASTER", j.Master)
			if survey.Code(err) == "WRONGPASS" {
				j.mustReconnect.Store(true) // the majority may reply earlier, on connections that predate a rotation
			}
			replies <- survey.Answer{Value: value, Err: err}
		}()
	}
	votes, hasFailed := 0, false
	for range v.addresses {
		answer := <-replies
		master := survey.FieldsOf(answer.Value)
		if master["runid"] == runID && !master.Down() {
			votes++
		}
		if votes >= v.majority {
			return true
		}
		hasFailed = hasFailed || answer.Err != nil
	}
	if hasFailed {
		j.mustReconnect.Store(true)
	}
	return false
}
