package commit

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: SY-17.
func TestModeEvidence(t *testing.T) {
	const report, before, after = time.Hour, time.Hour - time.Second, time.Hour + time.Second
	for name, test := range map[string]struct {
		connected, pinged time.Duration
		evidence          time.Duration
		pings             bool
	}{
		"only the report":               {before, 0, report, true},
		"an older connection responded": {before, after, after, true},
		"a PING from before the report": {before, before, report, true},
		"a newer connection responded":  {after, after + time.Second, report, false},
		"a connection of the same time": {report, after, report, false},
	} {
		t.Run(name, func(t *testing.T) {
			e := ModeEvidence{ReportedOffAt: report}
			e.Connected(test.connected)
			if test.pinged > 0 {
				e.Responded(test.pinged)
			}
			require.Equal(t, test.evidence+ReadGrace, e.ReadsEnd())
			require.False(t, e.NeedsPing(test.evidence+ReadGrace/2-1))
			require.Equal(t, test.pings, e.NeedsPing(test.evidence+ReadGrace/2))
		})
	}
}

// Rule: SY-17.
func TestConnectionIsEvidenceOnlyAfterAReport(t *testing.T) {
	var e ModeEvidence
	e.Connected(time.Second)
	e.Responded(2 * time.Second)
	require.Equal(t, time.Duration(1), e.ReadsEnd(), "0 would mean no limit")
	require.False(t, e.NeedsPing(time.Hour))

	e.ReportedOffAt = 3 * time.Second
	e.Responded(10 * time.Second)
	e.Connected(11 * time.Second)
	e.Responded(12 * time.Second)
	require.Equal(t, 10*time.Second+ReadGrace, e.ReadsEnd(), "turning the mode on may have closed the first connection")

	e.ReportedOffAt = 13 * time.Second
	e.Responded(20 * time.Second)
	require.Equal(t, 20*time.Second+ReadGrace, e.ReadsEnd())
}
