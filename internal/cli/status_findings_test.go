package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/diagnosis"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

func newReadyGroup(t *testing.T) *scriptedGroup {
	t.Helper()
	g := newScriptedGroup(t, 3)
	g.Reply("sentinel explain m json", resp.Str(`{"master":"m","ready":true}`))
	return g
}

func warningRow(code, master, instance, text string) resp.Value {
	var row []resp.Value
	for _, word := range []string{"code", code, "level", "warning", "master", master, "instance", instance, "text", text} {
		row = append(row, resp.Str(word))
	}
	return resp.List(row...)
}

// Rule: O-140, O-143.
func TestStatusUsesEachSentinelsOwnFindings(t *testing.T) {
	for _, tc := range []struct {
		code      string
		sentinels []int
		exit      int
		line      string
		state     string
	}{
		{"not-saved", []int{0}, 1, "! m: 10.0.0.11:26379: why [not-saved]\n    On that Sentinel's host", "degraded"},
		{"not-saved", []int{1, 2}, 1, "! m: 10.0.0.12:26379, 10.0.0.13:26379: why [not-saved]\n", "degraded"},
		{"tls-expiry", []int{0, 2}, 1, "! m: 10.0.0.11:26379, 10.0.0.13:26379: why [tls-expiry]\n", "degraded"},
		{"of-a-later-release", []int{2}, 1, "! m: 10.0.0.13:26379: why [of-a-later-release]\n", "degraded"},
		{"open-port", []int{1}, 0, ". 10.0.0.12:26379: why [open-port]\n", "ready"},
	} {
		g := newReadyGroup(t)
		g.Reply("sentinel findings", resp.List(warningRow(tc.code, "", "", "why")), tc.sentinels...)
		for _, command := range []string{"status", "status m"} {
			out, _ := g.run(t, tc.exit, command)
			require.Contains(t, out, tc.line)
			require.Equal(t, 1, strings.Count(out, "["+tc.code+"]"), out)
			require.Regexp(t, `\n. m +`+tc.state, out)
		}
	}
}

// Rule: O-140.
func TestSaveErrorCountsIfFindingsAreDenied(t *testing.T) {
	g := newReadyGroup(t)
	g.Reply("sentinel findings", resp.Err("NOPERM denied"))
	g.Reply("info", resp.Str("gosentinel_version:0.7.0\r\ngosentinel_save_error:disk full\r\n"), 1)
	out, _ := g.run(t, 1, "status")
	require.Contains(t, out, "! m: 10.0.0.12:26379: disk full [not-saved]")
	require.Contains(t, out, "masters ready: 0 of 1")
}

// Rule: O-140.
func TestIsolatedPeerAddsNoProblem(t *testing.T) {
	g := newReadyGroup(t)
	g.Reply("sentinel findings", resp.List(
		warningRow("no-majority", "m", "", "1 of 3 Sentinels usable"),
		warningRow("peer-down", "m", "sentinel a 10.0.0.11 26379", "down"),
		warningRow("cluster-unknown", "c", "", "no node replies"),
	), 2)
	out, _ := g.run(t, 0, "status")
	require.NotContains(t, out, "!")
}

// Rule: O-140, O-142.
func TestStatusUsesEachSentinelsProxyErrors(t *testing.T) {
	g := newReadyGroup(t)
	g.Reply("sentinel findings", resp.List(warningRow("proxy-error", "m", "proxy p 10.0.0.11 6380", "the proxy is full")), 0)
	g.Reply("sentinel findings", resp.List(warningRow("proxy-error", "m", "proxy p 0.0.0.0 6380", "the proxy is full")), 2)
	out, _ := g.run(t, 1, "status")
	require.Contains(t, out, "! m: 10.0.0.11:6380, 10.0.0.13:6380: the proxy is full [proxy-error]")
	out, _ = g.run(t, 0, "explain m")
	require.Contains(t, out, "! m: 10.0.0.11:6380, 10.0.0.13:6380: the proxy is full [proxy-error]")
	out, _ = g.run(t, 1, "status -o json")
	require.Equal(t, 4, strings.Count(out, `"text": "the proxy is full"`), "twice each in findings and problems: %s", out)

	g.Reply("sentinel findings", resp.List(), 0)
	out, _ = g.run(t, 1, "status")
	require.Regexp(t, `\n! m +degraded .* proxy-error`, out)
}

// Rule: O-142.
func TestStatusAddsTheErrorsOfStandaloneProxies(t *testing.T) {
	reported := status.Finding{Code: "proxy-error", Level: status.FindingWarning, Master: "m", Address: "a:1", Text: "the proxy on a:1 is full"}
	o := status.Overview{Name: "m", State: "up", Problems: status.ProblemsOf([]status.Finding{reported})}
	p := picture{Masters: []standing{{Overview: o, witness: witness{overview: o}}}}
	for _, address := range []string{"a:1", "b:1"} {
		p.Proxies = append(p.Proxies, proxyEndpoint{Name: "m", Address: address, Kind: "read-write", MasterError: "timeout", Standalone: address == "b:1"})
	}
	p.diagnose()
	var causes []string
	for _, problem := range p.Masters[0].Diagnosis.Problems {
		causes = append(causes, problem.Cause)
	}
	require.Equal(t, []string{reported.Text, "the proxy on b:1 refuses commands: timeout"}, causes)
}

// Rule: O-142.
func TestStatusLeadsWithTheDiagnosis(t *testing.T) {
	g := newReadyGroup(t)
	g.Reply("sentinel findings", resp.List(warningRow("replica-down", "m", "slave a 10.0.0.2 6379", "down")))
	out, _ := g.run(t, 1, "status --color always")
	require.Regexp(t, `^\x1b\[33m! m: replica 10.0.0.2:6379 is down.*\n    Effect: .*\n    Check that host 10.0.0.2 .*\n\n +SENTINEL`, out)
}

// Rule: O-142.
func TestNotesWrapBetweenWordsAndOutsideCommands(t *testing.T) {
	notes := []string{"! m: replica a:1 is down [replica-down]", "    On host a, run `sudo systemctl start gosentinel@m`, and wait."}
	var texts []string
	for _, l := range (painter{width: 30}).wrapNotes(notes, strings.Clone) {
		texts = append(texts, string(l.mark)+"|"+l.cells[0])
	}
	require.Equal(t, []string{"!|! m: replica a:1 is down", "!|  [replica-down]",
		" |    On host a, run", " |    `sudo systemctl start gosentinel@m`,", " |    and wait."}, texts)
}

// Rule: O-65, O-142.
func TestWatchLeadsWithTheDiagnosis(t *testing.T) {
	p := &picture{Masters: []standing{{Overview: status.Overview{Name: "m", Diagnosis: &status.Diagnosis{Outage: "writes have stopped"}}}}}
	for range 30 {
		p.Masters[0].Diagnosis.Problems = append(p.Masters[0].Diagnosis.Problems, diagnosis.Problem{Cause: "a cause", Step: "A step"})
	}
	v := screen{paint: painter{width: 80}, now: p, withOptions: strings.Clone, clock: func(*picture) string { return "12:00:00" }}
	frame := v.frame(24)
	require.Regexp(t, `(?s)^\x1b\[Hx m: writes have stopped.*! m: a cause.*A step.*shows the rest.*masters ready.*\n.{0,9}! m  `, frame)
	require.Equal(t, 23, strings.Count(frame, "\n"))
}

// Rule: O-114, O-132.
func TestStatusStaysShortForAFleet(t *testing.T) {
	g := newReadyGroup(t)
	g.Reply("sentinel findings", resp.List())
	g.Reply("sentinel replicas m", resp.List())
	g.Reply("sentinel proxy", resp.List())
	connect := func(failing int) {
		var clients strings.Builder
		for k := range 300 {
			fmt.Fprintf(&clients, "addr=10.5.%d.1:1 idle=5 name=gosentinel-proxy,id:%d,master:m,listen:127.0.0.1:21000", k, k)
			if k < failing {
				fmt.Fprint(&clients, ",master-error:timeout", k)
			}
			clients.WriteString("\n")
		}
		g.Reply("client list type pubsub", resp.Str(clients.String()))
	}
	connect(1)
	out, _ := g.run(t, 0, "status m")
	require.Contains(t, out, "the proxy on 127.0.0.1:21000 of host 10.5.0.1 refuses commands")
	require.Contains(t, out, "299 healthy, 0 unhealthy")
	require.NotContains(t, out, "writes have stopped")
	connect(200)
	out, _ = g.run(t, 0, "status m")
	require.Contains(t, out, "and 195 more refuse commands")
	require.Less(t, strings.Count(out, "\n"), 35, out)
	out, _ = g.run(t, 0, "status m --all")
	require.Equal(t, 300, strings.Count(out, "read-write"))
}
