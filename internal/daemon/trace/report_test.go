package trace

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// report gives what Report shows.
func report(o ReportOptions) (string, error) {
	var b bytes.Buffer
	err := Report(&b, o)
	return b.String(), err
}

// The replay ends where it is told to, and shows the state and the reasons for
// it there.
//
// Rule: B-323, E-31, B-711.
func TestReport(t *testing.T) {
	d := &recorded{dir: t.TempDir()}
	failover(t, d, 1)
	d.close()
	var leader string
	for _, path := range d.files {
		if text, err := report(ReportOptions{Path: path}); err == nil && strings.Contains(text, "+elected-leader") {
			leader = path
			require.Contains(t, text, "recorded by gosentinel test; file 1 of its process, opened because: start\n")
			require.Contains(t, text, "+switch-master m 10.0.0.1 6379 10.0.0.")
			require.NotContains(t, text, "quorum is 2")
		}
	}
	require.NotEmpty(t, leader)

	text, err := report(ReportOptions{Path: leader, Until: "+odown", Explain: true})
	require.NoError(t, err)
	require.True(t, strings.Contains(text, "+odown master m 10.0.0.1 6379 #quorum 2/2"))
	require.NotContains(t, text, "+elected-leader")
	require.Contains(t, text, "reported down by 2 of 3 Sentinels, quorum is 2: ODOWN for 0.0 ms")
	require.Contains(t, text, "m: requesting votes in epoch 1: 1 of 3, 2 needed\n")
	require.Contains(t, text, "  KeepReport m: the outage or failover of 10.0.0.1:6379 is unfinished, epoch 1, led by this Sentinel")

	text, err = report(ReportOptions{Path: leader, Until: "+elected-leader", Explain: true, Dump: true})
	require.NoError(t, err)
	require.Regexp(t, `this Sentinel's failover \(automatic\) in epoch 1 started .* in state (select_slave|wait_promotion) for 0.0 ms: [23] of 3 votes, 2 needed`, text)
	require.Regexp(t, `failover (select_slave|wait_promotion) epoch=1`, text)

	text, err = report(ReportOptions{Path: leader, Until: "+10s"})
	require.NoError(t, err)
	require.Regexp(t, `replayed \d+ records, to \+(9\.9\d*|10)s`, text)
	text, err = report(ReportOptions{Path: leader, Until: "17"})
	require.NoError(t, err)
	require.Contains(t, text, "replayed 17 records")
	_, err = report(ReportOptions{Path: leader, Until: "+no-such-event"})
	require.ErrorContains(t, err, `the trace ends before "+no-such-event"`)
	_, err = report(ReportOptions{Path: filepath.Join(d.dir, "none")})
	require.True(t, errors.Is(err, os.ErrNotExist))
}
