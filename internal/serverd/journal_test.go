package serverd

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/resp"
)

// firstSecond ends a microsecond after the first sample of a journalHost.
const firstSecond timeline.Second = 1_700_000_000

// journalHost has a master that writes timestamps. The Sentinels reply to SENTINEL MASTER with these fields.
func journalHost(t *testing.T, masters ...string) (*host, *journalSampler) {
	h := newHost(t)
	h.options.Journal.Age = time.Hour
	h.writeAppendOnly()
	h.start(withAOF)
	h.openJournal()
	began := sync.OnceValue(time.Now)
	var isRunning sync.Once
	h.server.on("INFO", func() resp.Value {
		elapsed := time.Since(began())
		isRunning.Do(func() { elapsed = 0 })
		return infoReply(fmt.Sprint("server_time_usec:", int64(firstSecond.End())-1+elapsed.Microseconds()))
	})
	h.server.set("CONFIG GET", listReply("aof-timestamp-enabled yes"))
	for k, fields := range masters {
		h.sentinels[k].set("SENTINEL MASTER", listReply(fields))
	}
	h.register(t.Context())
	return h, &journalSampler{supervisor: h.supervisor, recorder: h.journal.store.NewRecorder()}
}

func (h *host) summary() timeline.Summary {
	summary, _ := timeline.ParseSummary(h.journalSummary())
	return summary
}

// Rule: M-81, M-82.
func TestJournalIsExactOnlyIfAMajorityNamesThisMaster(t *testing.T) {
	const this, other, down = "runid this flags master", "runid other flags master", "runid this flags master,s_down"
	for _, tc := range []struct {
		name            string
		masters         []string
		sameID, isExact bool
	}{
		{"two of three", []string{this, other, this}, false, true},
		{"one of three", []string{this, other, other}, false, false},
		{"the others know no master", []string{this}, false, false},
		{"a second one sees it down", []string{this, down, other}, false, false},
		{"one Sentinel at two addresses", []string{this, this, other}, true, false},
	} {
		h, sampler := journalHost(t, tc.masters...)
		if tc.sameID {
			h.sentinels[1].set("SENTINEL REGISTER", listReply("voters 3 id a:1"))
			h.register(t.Context())
		}
		require.NoError(t, sampler.sample(t.Context()))
		require.NoError(t, sampler.sample(t.Context()))
		require.Equal(t, tc.isExact, h.summary().IsExactAt(firstSecond), tc.name)
	}
}

// The majority's open connections outlast a rotation, and must not hide that a restarted Sentinel rejects the old password.
//
// Rule: M-82.
func TestJournalReadsThePasswordAgainAfterARejection(t *testing.T) {
	const this = "runid this flags master"
	h, sampler := journalHost(t, this, this)
	login, logins := h.supervisor.Login, 0
	h.supervisor.Login = func() (survey.Options, error) {
		logins++
		return login()
	}
	h.sentinels[2].set("SENTINEL MASTER", resp.Err("ERR No such master with that name"))
	for range 20 {
		require.True(t, sampler.isNamedMaster(t.Context(), "this"))
	}
	require.Equal(t, 1, logins, "another error keeps the connections")

	h.sentinels[2].set("SENTINEL MASTER", resp.Err("WRONGPASS invalid username-password pair or user is disabled."))
	require.Eventually(t, func() bool { return sampler.isNamedMaster(t.Context(), "this") && logins > 1 }, patience, time.Millisecond)
}

// Rule: M-81.
func TestJournalSkipsTheTimeWithoutTimestamps(t *testing.T) {
	for _, tc := range []struct {
		setting resp.Value
		problem string
		sent    []string
	}{
		{listReply("aof-timestamp-enabled no"), "<nil>", []string{"CONFIG SET aof-timestamp-enabled yes"}},
		{resp.Err("ERR unknown command"), "it needs the command CONFIG", nil},
	} {
		h, sampler := journalHost(t, "runid this", "runid this")
		require.NoError(t, sampler.sample(t.Context()))
		h.server.set("CONFIG GET", tc.setting)
		require.Equal(t, tc.problem, fmt.Sprint(sampler.sample(t.Context())))
		require.Equal(t, tc.sent, h.server.distinct("CONFIG SET"))
		h.server.set("CONFIG GET", listReply("aof-timestamp-enabled yes"))
		require.NoError(t, sampler.sample(t.Context()))
		require.False(t, h.summary().IsExactAt(firstSecond))
	}
}

// Rule: M-81.
func TestJournalReportsFilesOfAnotherServer(t *testing.T) {
	h, sampler := journalHost(t)
	require.NoError(t, sampler.sample(t.Context()))
	h.write(incrementFile, "")
	require.ErrorContains(t, sampler.sample(t.Context()), "not those that the server writes")
}

// Rule: M-81, M-85.
func TestJournalReportsOnlyLastingProblems(t *testing.T) {
	t.Parallel()
	h, _ := journalHost(t)
	h.server.set("INFO", infoReply("aof_enabled:0"))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	var keeper sync.WaitGroup
	defer keeper.Wait()
	defer cancel()
	keeper.Go(func() { h.keepJournal(ctx) })
	require.Eventually(t, func() bool { return strings.Contains(h.summary().Problem, "appendonly yes") }, patience, time.Millisecond)
	require.GreaterOrEqual(t, len(h.server.commands("INFO")), problemSamples)

	h.server.set("INFO", infoReply("loading:1"))
	require.Eventually(t, func() bool { return h.summary().Problem == "" }, patience, time.Millisecond)

	h.server.set("INFO", infoReply("redis_version:6.2.0"))
	keeper.Wait()
	require.NoError(t, ctx.Err(), "sampling must end on a server without timestamps")
	require.True(t, h.summary().Unsupported)
}

// Rule: M-81.
func TestJournalIsDeletedOnlyIfTurnedOff(t *testing.T) {
	h, sampler := journalHost(t)
	require.NoError(t, sampler.sample(t.Context()))
	h.options.Journal.Age = time.Since(time.Time{})
	h.start(withAOF)
	h.openJournal()
	require.FileExists(t, h.path("journal.gosentinel/0000000000/part-1"))

	h.options.Journal.Age = 0
	for range 2 {
		h.start(withAOF)
		h.openJournal()
	}
	require.NoDirExists(t, h.path("journal.gosentinel"))
	require.Equal(t, 1, strings.Count(h.log.String(), "deleting the journal"))
	require.Equal(t, setCommand, h.read(incrementFile))
}

// Rule: M-81.
func TestSamplesSurroundTheEndOfEachSecond(t *testing.T) {
	at := func(ms int64) time.Duration { return untilNextSample(time.UnixMilli(ms)) }
	require.Equal(t, 70*time.Millisecond, at(900))
	require.Equal(t, 32*time.Millisecond, at(970))
}
