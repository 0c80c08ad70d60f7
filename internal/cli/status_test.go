package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/survey"
	"gosentinel/sentinel/status"
)

// The tables fit the terminal; what is piped is whole, and JSON has the API's names.
//
// Rule: O-60, O-62.
func TestStatus(t *testing.T) {
	f := deployment(t)
	for name, width := range map[string]int{"status-80.txt": 80, "status-200.txt": 200, "status-piped.txt": 0} {
		f.width = width
		status, out, errs := f.call(t, "status", "-h", "10.0.0.11", "--color=never")
		require.Equal(t, 1, status)
		require.Empty(t, errs)
		golden(t, name, out)
	}
	_, out, _ := f.call(t, "status", "-h", "10.0.0.11", "carts", "-o", "json")
	var p struct {
		Sentinels []map[string]any
		Masters   []map[string]any
	}
	require.NoError(t, json.Unmarshal([]byte(out), &p))
	require.Len(t, p.Sentinels, 3)
	require.Equal(t, "gosentinel", p.Sentinels[0]["kind"])
	require.Len(t, p.Masters, 1)
	require.Equal(t, "ready", p.Masters[0]["verdict"])
	require.EqualValues(t, 2, p.Masters[0]["replicas_promotable"])
}

// Colour is used on terminals, or when it is forced.
//
// Rule: O-62.
func TestColour(t *testing.T) {
	f := deployment(t)
	t.Setenv("TERM", "xterm")
	for _, tc := range []struct {
		width  int
		no     string
		args   []string
		colour bool
	}{
		{80, "", nil, true}, {0, "", nil, false}, {80, "1", nil, false}, {0, "", []string{"--color", "always"}, true}, {80, "", []string{"--color=never"}, false},
	} {
		f.width = tc.width
		t.Setenv("NO_COLOR", tc.no)
		_, out, _ := f.call(t, append([]string{"status", "-h", "10.0.0.11"}, tc.args...)...)
		require.Equal(t, tc.colour, strings.Contains(out, "\x1b"), tc)
	}
}

// What others have said never commands the terminal.
//
// Rule: O-62.
func TestNothingCommandsTheTerminal(t *testing.T) {
	table := &table{names: []string{"MASTER"}}
	table.add(fine, "\x1b[2J\u009bK\r\n\x07x")
	require.Equal(t, []string{". ?[2J?K???x"}, painter{}.lay(table))
}

// Rule: O-61, O-63.
func TestExitStatus(t *testing.T) {
	f := deployment(t)
	for _, tc := range []struct {
		args   []string
		status int
		says   string // of stderr
	}{
		{[]string{"status", "-h", "10.0.0.11", "--self"}, 0, ""},
		{[]string{"status", "-h", "10.0.0.11", "--only", "carts"}, 0, ""},
		{[]string{"status", "-h", "10.0.0.11", "carts"}, 1, ""}, // one names another master
		{[]string{"status", "-h", "10.0.0.11", "none"}, 1, "Error: no Sentinel monitors a master named \"none\"\n"},
		{[]string{"status", "--sentinel", "10.0.0.13", "--sentinel", "10.0.0.11:26379", "--self"}, 0, ""},
		{[]string{"status", "-h", "10.0.0.13"}, 3, "Error: could not query any Sentinel: 10.0.0.13:26379: connection refused\n"},
		{[]string{"status", "--sideways"}, 2, "Error: unknown flag: --sideways\n"},
		{[]string{"status", "-o", "xml"}, 2, "Error: -o must be table, wide or json, not \"xml\"\n"},
		{[]string{"explain", "a", "b"}, 2, "Error: unexpected argument \"b\"\n"},
		{[]string{"explain", "-h", "10.0.0.11", "carts"}, 0, ""},
		{[]string{"explain", "-h", "10.0.0.11", "feed"}, 1, ""},
		{[]string{"explain", "-h", "10.0.0.11", "none"}, 1, "Error: 10.0.0.11:26379 does not monitor a master named \"none\"; list masters with 'redis-sentinel status --all --host 10.0.0.11'\n"},
		{[]string{"explain", "-h", "10.0.0.12", "--last", "1"}, 1, "Error: 10.0.0.12:26379 runs Redis Sentinel, which keeps no history: select another Sentinel with --sentinel\n"},
		{[]string{"failover", "-h", "10.0.0.11", "none", "--yes"}, 1, "Error: 10.0.0.11:26379 does not monitor a master named \"none\"; list masters with 'redis-sentinel status --all --host 10.0.0.11'\n"},
	} {
		status, _, errs := f.call(t, tc.args...)
		require.Equal(t, tc.status, status, tc.args)
		require.Equal(t, tc.says, errs, tc.args)
	}
}

// A shard that another Sentinel has another name for is one master, and that is told.
//
// Rule: CL-5, O-60.
func TestShardOfTwoNames(t *testing.T) {
	m := survey.Master{Name: "drx/m1", Fields: survey.Fields{"name": "drx/m1", "ip": "10.0.0.1", "port": "6379"}}
	other := m
	other.Called = "drx/0"
	at := standingOf(survey.Table{Master: "drx/m1", Rows: []survey.Row{{Sentinel: &survey.Sentinel{Address: "a:1"}, Master: &m}, {Sentinel: &survey.Sentinel{Address: "b:1"}, Master: &other}}})
	require.Empty(t, at.Disagree)
	require.Contains(t, at.Why, "; b:1 calls it drx/0")
}

// Rule: O-142.
func TestStatusPrintsTheDiagnosis(t *testing.T) {
	findings := []status.Finding{
		{Code: "replica-down", Address: "h:1", Text: "replica h:1 is down"},
		{Code: "peer-down", Address: "h:2", Text: "Sentinel h:2 is down"},
		{Code: "no-candidate", Text: "no replica can be promoted: h:1: down"},
	}
	for i := range findings {
		findings[i].Master, findings[i].Level = "mm", status.FindingWarning
	}
	o := status.Overview{Name: "mm", State: "up", Problems: status.ProblemsOf(findings)}
	e := &status.Explanation{ConnectionErrors: []status.ConnectionError{
		{Address: "h:1", Fault: status.FaultRefused, Text: "Connection refused"}, {Address: "h:2", Fault: status.FaultRefused, Text: "Connection refused"},
	}}
	p := picture{Sentinels: []watcher{{}}, Masters: []standing{{Overview: o, witness: witness{overview: o, explanation: e}}}, Findings: findings}
	p.diagnose()
	require.Equal(t, []string{
		"! mm: replica h:1 and Sentinel h:2 are down: Connection refused [replica-down] [peer-down]",
		"    Effect: no replica can be promoted: h:1: down [no-candidate]",
		"    Start them on host h. If they were removed permanently, run `gosentinel forget sentinel --all h:2` and `gosentinel forget replica mm h:1`.",
	}, p.diagnosisNotes(p.Masters))
	require.Empty(t, p.findingNotes(p.Masters))

	e.Service = &status.Service{Proxied: true, InMinority: true}
	p.diagnose()
	require.Contains(t, p.diagnosisNotes(p.Masters)[0], "the proxies cannot write")
	require.Equal(t, "no writes", p.Masters[0].word())
}
