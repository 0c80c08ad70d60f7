package clients

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

const (
	shownLogBytes     = 800 // of each process
	shownFailures     = 8
	shownFailureBytes = 500
)

// report repeats a test's failures after the logs, because CI shows only the end of the output.
type report struct{ failures []string }

// reportingBed returns a bed whose output after a failure ends with the report.
func reportingBed(t *testing.T) (*testbed.Bed, *report) {
	t.Helper()
	fixture.NeedsRedis(t)
	fixture.Admit(t)
	bed, err := testbed.New(fixture.Programs)
	require.NoError(t, err)
	r := &report{}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("\n" + bed.Logs(shownLogBytes))
			t.Log("\n" + strings.Join(r.failures[:min(len(r.failures), shownFailures)], "\n"))
		}
		require.NoError(t, bed.Close())
	})
	return bed, r
}

// on returns t with its failed assertions added to the report.
func (r *report) on(t *testing.T) testing.TB { return reported{t, r} }

// run runs a subtest whose failed assertions are added to the report.
func (r *report) run(t *testing.T, name string, f func(testing.TB)) bool {
	t.Helper()
	return t.Run(name, func(t *testing.T) { f(r.on(t)) })
}

type reported struct {
	testing.TB
	report *report
}

func (t reported) Errorf(format string, args ...any) {
	t.Helper()
	text := fmt.Sprintf(format, args...)
	if _, message, fromTestify := strings.Cut(text, "\tError: "); fromTestify {
		text, _, _ = strings.Cut(message, "\tTest: ")
	}
	line := fmt.Sprintf("--- FAIL: %s: %.*s", t.Name(), shownFailureBytes, strings.Join(strings.Fields(text), " "))
	t.report.failures = append(t.report.failures, line)
	t.TB.Errorf(format, args...)
}

// briefly joins the first few problems.
func briefly(problems []string) string {
	const shown = 3
	if len(problems) <= shown {
		return strings.Join(problems, "; ")
	}
	return fmt.Sprintf("%d problems, first: %s", len(problems), strings.Join(problems[:shown], "; "))
}
