package conf

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	waitOption  = "gosentinel-wait-for-best-copy"
	historyWord = "1;10.0.0.2:6379;64;0;a,b@100;10.0.0.3:6379;run"
	historyLine = "#gosentinel data-history m " + historyWord + "\n"
)

// rewriteMaster changes the first master of a file that has no state file. It returns the
// rewritten file, and the master that a restart loads from it.
func rewriteMaster(t *testing.T, file string, change func(*Master)) (string, *Master) {
	t.Helper()
	cfg, err := load(file)
	require.NoError(t, err)
	change(cfg.State.Masters[0])
	text := string(Rewrite([]byte(file), cfg.Values, nil, cfg.State))
	cfg, err = load(text)
	require.NoError(t, err)
	return text, cfg.State.Masters[0]
}

func setOption(t *testing.T, name, value string) func(*Master) {
	return func(m *Master) {
		_, ok := FindOption(name).Set(&m.Options, []string{value})
		require.True(t, ok)
	}
}

func keepMaster(*Master) {}

// Rule: D-8.
func TestWaitForBestCopyValues(t *testing.T) {
	tests := []struct {
		value, written string
		want           Wait
	}{
		{"0", "0", Wait{Set: true}},
		{"1500", "1500", Wait{Set: true, Time: 1500 * time.Millisecond}},
		{"30s", "30000", Wait{Set: true, Time: 30 * time.Second}},
		{"24h", "86400000", Wait{Set: true, Time: 24 * time.Hour}},
		{"forever", "forever", Wait{Set: true, Forever: true}},
		{"FOREVER", "forever", Wait{Set: true, Forever: true}},
		{"default", "", Wait{}},
	}
	for _, tc := range tests {
		t.Run(tc.value, func(t *testing.T) {
			_, m := rewriteMaster(t, lines(monitorM, "#gosentinel wait-for-best-copy m "+tc.value), keepMaster)
			require.Equal(t, tc.want, m.WaitForBestCopy)

			const configured = "#gosentinel wait-for-best-copy m 7000"
			text, m := rewriteMaster(t, lines(monitorM, configured), setOption(t, waitOption, tc.value))
			require.Equal(t, tc.want, m.WaitForBestCopy)
			if tc.written == "" {
				require.NotContains(t, text, "wait-for-best-copy")
			} else {
				require.Contains(t, text, "#gosentinel wait-for-best-copy m "+tc.written+"\n")
			}

			d := deploy(t, monitorM, configured)
			d.set(waitOption, tc.value)
			d.restart()
			d.restart()
			require.Equal(t, tc.want, d.master().WaitForBestCopy)
		})
	}
}

// Rule: D-8.
func TestInvalidWaitForBestCopy(t *testing.T) {
	const message = "expected a duration from 0 to 86400000 ms, as a number of milliseconds or with a unit (ms, s, m, h), or default or forever"
	for _, value := range []string{"-1", "86400001", "25h", "0.5ms", "never", "10x", ""} {
		_, err := load(lines(monitorM, "#gosentinel wait-for-best-copy m "+asWord(value)))
		require.ErrorContains(t, err, message, value)

		o := Options{WaitForBestCopy: Wait{Set: true, Forever: true}}
		bad, ok := FindOption(waitOption).Set(&o, []string{value})
		require.False(t, ok, value)
		require.Equal(t, value, bad)
		require.Equal(t, Wait{Set: true, Forever: true}, o.WaitForBestCopy, value)
	}
}

// "lost-master auto" is the default, so a rewrite of sentinel.conf omits that line.
//
// Rule: D-10.
func TestLostMasterAutoIsNotWritten(t *testing.T) {
	for name, tc := range map[string]struct {
		file   string
		change func(*Master)
	}{
		"default":    {lines(monitorM), keepMaster},
		"configured": {lines(monitorM, "#gosentinel lost-master m auto"), keepMaster},
		"set":        {lines(monitorM, "#gosentinel lost-master m report"), setOption(t, lostMasterOption, "auto")},
		"state line": {lines(monitorM, "#gosentinel lost-master-auto m"), keepMaster},
	} {
		text, m := rewriteMaster(t, tc.file, tc.change)
		require.Equal(t, "auto", m.LostMaster, name)
		require.NotContains(t, text, "lost-master ", name)
	}

	d := deploy(t, monitorM)
	require.NotContains(t, d.save(), "lost-master")
	d.is(lostMasterOption, "auto", SourceDefault)
}

// Rule: D-10.
func TestExplicitLostMasterSurvivesRewrite(t *testing.T) {
	for _, value := range []string{"report", "failover"} {
		line := "#gosentinel lost-master m " + value
		text, m := rewriteMaster(t, lines(monitorM, line), keepMaster)
		require.Contains(t, text, line+"\n")
		require.Equal(t, value, m.LostMaster)

		d := deploy(t, monitorM, line)
		d.restart()
		d.is(lostMasterOption, value, SourceFile)

		d = deploy(t, monitorM)
		d.set(lostMasterOption, value)
		d.restart()
		d.is(lostMasterOption, value, SourceRuntime)
	}
}

// Rule: D-10, R-23.
func TestLostMasterAutoOverridesConfiguredValue(t *testing.T) {
	d := deploy(t, monitorM, "#gosentinel lost-master m report")
	d.set(lostMasterOption, "auto")
	for range 2 {
		saved := d.save()
		require.Contains(t, saved, "#gosentinel lost-master-auto m\n")
		require.NotContains(t, saved, "#gosentinel lost-master m")
		d.load()
		d.is(lostMasterOption, "auto", SourceRuntime)
	}
}

// Rule: D-10, R-23.
func TestLostMasterAutoLineIsRewrittenInPlace(t *testing.T) {
	setToAuto := func(t *testing.T) *deployment {
		d := deploy(t, monitorM, "#gosentinel lost-master m report")
		d.set(lostMasterOption, "auto")
		d.save()
		return d
	}
	t.Run("unchanged", func(t *testing.T) {
		d := setToAuto(t)
		require.Equal(t, 1, strings.Count(d.save(), "lost-master-auto"))
	})
	for _, value := range []string{"report", "failover"} {
		t.Run(value, func(t *testing.T) {
			d := setToAuto(t)
			d.set(lostMasterOption, value)
			d.restart()
			require.Equal(t, value, d.master().LostMaster)
			require.NotContains(t, d.host.files[stateFile], "lost-master-auto")
		})
	}
}

// Rule: D-10.
func TestInvalidLostMaster(t *testing.T) {
	_, err := load(lines(monitorM, "#gosentinel lost-master m sometimes"))
	require.ErrorContains(t, err, "auto")
	_, ok := FindOption(lostMasterOption).Set(&Options{}, []string{"sometimes"})
	require.False(t, ok)
}

// Rule: D-3.
func TestDataHistorySurvivesRewrite(t *testing.T) {
	text, m := rewriteMaster(t, lines(monitorM, "#gosentinel data-history m older"), func(m *Master) { m.DataHistory = historyWord })
	require.Contains(t, text, historyLine)
	require.NotContains(t, text, "older")
	require.Equal(t, historyWord, m.DataHistory)

	text, m = rewriteMaster(t, text, func(m *Master) { m.DataHistory = "" })
	require.NotContains(t, text, "data-history")
	require.Empty(t, m.DataHistory)
}

// Rule: D-3, R-23.
func TestDataHistoryIsLearnedState(t *testing.T) {
	d := deploy(t, monitorM, "#gosentinel data-history m older")
	d.failOver()
	d.master().DataHistory = historyWord
	saved := d.save()
	require.Contains(t, saved, historyLine)
	require.NotContains(t, saved, dataHistoryOption, "it has no digest line")

	d.restart()
	require.Equal(t, historyWord, d.master().DataHistory)
	isListed := slices.ContainsFunc(Describe(d.Values, d.State, ""), func(s Setting) bool { return s.Name == dataHistoryOption })
	require.False(t, isListed)

	_, ok := FindOption(dataHistoryOption).Set(&d.master().Options, []string{"1;10.0.0.2:6379;0;0;c;;"})
	require.False(t, ok)
	require.Equal(t, historyWord, d.master().DataHistory)

	d.edit("sentinel monitor m 10.0.0.77 6379 2").restart()
	require.Empty(t, d.master().DataHistory, "it belongs to the previous group")
}
