package timeline

import (
	"fmt"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/reply"
)

// Rule: M-83.
func TestParseTime(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	now := time.Date(2026, 12, 1, 15, 10, 0, 9e8, berlin)
	for _, text := range []string{"10m", "15:00", " 15:00:00 ", "2026-12-01 15:00:00", "2026-12-01t14:00:01.999z", "15:00:01,000", "599500ms", "2026-12-01 09:00:00 -0500", "14:00 UTC"} {
		at, err := ParseTime(text, now)
		require.NoError(t, err, text)
		require.EqualValues(t, now.Unix()-600, at, text)
	}
	for text, reason := range map[string]string{
		"": "expected", "10": "expected", "-5m": "expected", "2026-12-01": "expected", "25:00": "expected", "2026-12-01 15:00 PST": "expected",
		"15:11": "future", "2026-10-25 02:30": "twice", "2026-03-29 02:30": "skipped",
	} {
		_, err := ParseTime(text, now)
		require.ErrorContains(t, err, reason, text)
	}
}

// Rule: M-82.
func TestSpans(t *testing.T) {
	require.Equal(t, []Span{{1, 2, Replica}, {4, 7, Exact}, {8, 8, Unconfirmed}, {9, 10, Ambiguous}, {11, 11, Replica}, {12, 12, Ambiguous}}, Spans([]Period{
		{From: 1.5e6, Until: 3.9e6},
		{Master: true, From: 4e6, Until: 6.5e6, Confirmed: 6.5e6},
		{Master: true, From: 6.5e6, Until: 11e6, Confirmed: 8e6},
		{From: 9.9e6, Until: 12e6},
		{Master: true, From: 12e6, Until: 13e6, Confirmed: 13e6, Unstamped: true},
	}))
}

// Rule: M-81.
func TestClockStepsAndRoleChangesEndAPeriod(t *testing.T) {
	var tracker Tracker
	for k, step := range []struct {
		elapsed, clock       int
		role, id             string
		continues, unstamped bool
	}{
		{0, 100, "slave", "a", false, false},
		{1, 101, "slave", "a", true, false},
		{6, 106, "slave", "a", false, false},
		{7, 107, "master", "b", false, false},
		{17, 117, "master", "b", true, false},
		{18, 118, "master", "c", false, false},
		{19, 200, "master", "c", false, false},
		{20, 190, "master", "c", false, true},
		{31, 201, "master", "c", true, true},
		{32, 202, "master", "c", false, false},
	} {
		elapsed := time.Duration(step.elapsed) * time.Second
		info := reply.Fields{"server_time_usec": fmt.Sprint(step.clock, "000000"), "role": step.role, "master_replid": step.id}
		require.Equal(t, step.continues, tracker.Continues(Sample{info, elapsed, elapsed + time.Millisecond}), k)
		require.Equal(t, step.unstamped, tracker.Unstamped(), k)
	}
}

// Rule: M-84.
func TestExpire(t *testing.T) {
	const gb, day = 1 << 30, 24 * time.Hour
	expire := func(limits Limits, disk Disk) string {
		count, cause := Expire([]Kept{{3 * time.Hour, gb}, {time.Hour, gb}, {time.Minute, 0}, {0, 0}}, limits, disk)
		return fmt.Sprintf("%d %s", count, cause)
	}
	roomy := Disk{Free: 5 * gb, Total: 10 * gb, Snapshot: gb, Input: gb}
	require.Equal(t, "0 ", expire(Limits{Age: day}, roomy))
	require.Equal(t, "1 age", expire(Limits{Age: 2 * time.Hour}, roomy))
	require.Equal(t, "1 journal-size", expire(Limits{day, gb}, roomy))
	require.Equal(t, "1 journal-size", expire(Limits{Age: day}, Disk{Free: 2 * gb, Total: 4 * gb}))
	require.Equal(t, "1 free disk space", expire(Limits{Age: day}, Disk{Free: 4 * gb, Total: 10 * gb, Snapshot: gb, Input: gb}))
	require.Equal(t, "0 ", expire(Limits{Age: day}, Disk{Free: 2 * gb, Total: 10 * gb, Snapshot: gb, Input: gb, InUse: true}))
	require.Equal(t, "2 free disk space", expire(Limits{Age: day}, Disk{Total: 10 * gb, Memory: 9 * gb, InUse: true}))
}

// Rule: M-85.
func TestSummaryFitsIntoACondition(t *testing.T) {
	var periods []Period
	for at := Instant(2e15); len(periods) < 100; at += 5e6 {
		periods = append(periods, Period{Master: true, From: at, Until: at + 2e6, Confirmed: at + 2e6})
	}
	s := Summarize(periods)
	s.Problem, s.Bytes, s.LimitedBy = strings.Repeat("x", 250), 1<<50, ByCount
	relayed, _ := ParseSummary(membership.ConditionText(s.String()))
	require.Equal(t, s, relayed)
	require.True(t, relayed.IsExactAt(periods[99].From.Second()))
}
