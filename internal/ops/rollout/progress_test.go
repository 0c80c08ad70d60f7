package rollout

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/progress"
)

// Rule: M-121.
func TestRunShowsItsWaitAndHidesItsStepsForAPrompt(t *testing.T) {
	s := runningSite(t)
	s.sh(restartEdit)
	s.hosts["c"].problem = "loading"
	current := map[string]progress.Step{}
	var atWait map[string]string
	report := func(subject string, step progress.Step) {
		current[subject] = step
		if step.Action == "" {
			delete(current, subject)
		}
		if step.Wait != "" {
			atWait = map[string]string{subject: step.Wait, "a": current["a"].Action}
		}
	}
	confirm := func() error {
		require.Empty(t, current)
		return nil
	}
	require.Error(t, s.apply("own", Options{Report: report, Confirm: confirm}))
	require.Equal(t, map[string]string{"m": "c is not ready: loading", "a": "queued"}, atWait)
	require.Empty(t, current)
}

// Rule: M-121.
func TestAgentReportsOnlyToARunThatExpectsIt(t *testing.T) {
	var lines bytes.Buffer
	h := &agent{steps: &lines}
	h.report("starting", "")
	require.Empty(t, lines.String(), "a run without a Reporter would take a step for the response")
	h.Reports = true
	h.report("starting", "loading")
	h.report("starting", "loading")

	var steps []progress.Step
	script := `read request; printf %s "$0"; echo '{"Version":1,"Persistent":true}'`
	host, err := SSH([]string{"sh", "-c", script, lines.String()}, time.Minute, func(_ string, step progress.Step) { steps = append(steps, step) })(t.Context(), "m", "a")
	require.NoError(t, err)
	host.Close()
	require.Equal(t, []progress.Step{{Action: "starting", Wait: "loading"}}, steps)
}
