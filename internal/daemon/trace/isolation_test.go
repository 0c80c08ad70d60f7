package trace

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/sentinel"
	"gosentinel/sentinel/status"
)

// Rule: O-7a.
func TestRecorderPanicDoesNotStopTheCore(t *testing.T) {
	state := conf.State{MyID: strings.Repeat("a", 40)}
	core, err := sentinel.New(sentinel.Stamp{}, state, 1)
	require.NoError(t, err)
	var log []string
	r := NewRecorder(core, sentinel.Stamp{}, state, 1, Options{Path: filepath.Join(t.TempDir(), "x"), Log: func(text string) { log = append(log, text) }})
	r.Start()
	block := r.block
	r.block = nil // recording a step now panics
	for i := range 3 {
		require.NotEmpty(t, r.Step(sentinel.Stamp{Mono: time.Duration(i)}, request(i+1, "SENTINEL MYID")))
	}
	r.block = block
	r.Close()
	require.Equal(t, 1, strings.Count(strings.Join(log, "\n"), "Internal error in the trace recorder"))
}

// Rule: O-26a.
func TestReportWithInvalidUTF8ComesBack(t *testing.T) {
	report := sentinel.KeepReport{Report: &status.Report{ID: "1", Master: "caf\xe9"}}
	recordsComeBack(t, record{in: sentinel.Tick{}, effects: []sentinel.Effect{{Action: report}}})
}
