package packaging

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

type rules struct {
	Groups []struct {
		Rules []struct {
			Alert, Expr string
			For         *string
			Labels      map[string]string
			Annotations map[string]string
		}
	}
}

func alertRules(t *testing.T) (r rules) {
	require.NoError(t, yaml.Unmarshal([]byte(read(t, "deploy/prometheus/gosentinel.rules.yml")), &r))
	return r
}

// Every alert says how bad it is and what to do, and is seen to fire and not to.
//
// Rule: O-98.
func TestAlerts(t *testing.T) {
	needs(t, "promtool")
	dir := filepath.Join("..", "deploy", "prometheus")
	output(t, "promtool", "check", "rules", filepath.Join(dir, "gosentinel.rules.yml"))
	output(t, "promtool", "test", "rules", filepath.Join(dir, "gosentinel.rules.test.yml"), filepath.Join(dir, "gosentinel.backups.test.yml"))

	tests := read(t, "deploy/prometheus/gosentinel.rules.test.yml")
	for _, g := range alertRules(t).Groups {
		for _, r := range g.Rules {
			require.NotNil(t, r.For, r.Alert)
			require.Contains(t, []string{"critical", "warning", "info"}, r.Labels["severity"], r.Alert)
			for _, a := range []string{"summary", "description", "command"} {
				require.NotEmpty(t, r.Annotations[a], "%s: %s", r.Alert, a)
			}
			// All fires and nothing else in a world that is named for it: promtool has
			// compared the whole list.
			_, world, found := strings.Cut(tests, "\n  - name: "+r.Alert)
			require.True(t, found, "%s has no test", r.Alert)
			world, _, _ = strings.Cut(world, "\n  - name: ")
			require.Contains(t, world, "[]}", "%s is not seen to be silent", r.Alert)
			require.Regexp(t, `alertname="`+r.Alert+`"|exp_labels`, world, "%s is not seen to fire", r.Alert)
		}
	}
}

// runbookStep matches an instruction to run a command. A link to another section is no step.
var runbookStep = regexp.MustCompile("\\b[Rr]un `(sudo )?(gosentinel|journalctl|systemctl|redis-cli) [^`]+`")

// Every alert links to its entry in the troubleshooting guide, the entry has a command
// to run, and the guide has no entry for an alert that does not exist.
//
// Rule: O-98.
func TestAlertsHaveRunbookEntries(t *testing.T) {
	const guide = "docs/guides/troubleshooting.md"
	_, section, found := strings.Cut(read(t, guide), "\n## Alerts\n")
	require.True(t, found, "%s has no Alerts section", guide)
	section, _, _ = strings.Cut(section, "\n## ")
	entries := map[string]string{}
	for _, entry := range strings.Split(section, "\n### ")[1:] {
		name, body, _ := strings.Cut(entry, "\n")
		entries[name] = body
	}
	alerts := map[string]bool{}
	for _, g := range alertRules(t).Groups {
		for _, r := range g.Rules {
			alerts[r.Alert] = true
			require.Equal(t, guide+"#"+strings.ToLower(r.Alert), r.Annotations["runbook"])
			require.NotEmpty(t, strings.TrimSpace(entries[r.Alert]), "%s has no entry for %s", guide, r.Alert)
			require.Regexp(t, runbookStep, entries[r.Alert], "the entry for %s in %s names no command to run", r.Alert, guide)
		}
	}
	for name := range entries {
		require.True(t, alerts[name], "%s has an entry for the unknown alert %s", guide, name)
	}
}

var (
	metricName = regexp.MustCompile(`\b(?:gosentinel|redis)_[a-z_]+\b`)
	labelList  = regexp.MustCompile(`\{[^{}]*\}|\b(?:by|without|on|ignoring) \([^()]*\)`)
	histogram  = regexp.MustCompile(`_(bucket|sum|count)$`)
)

// What rules and dashboard ask for is exported.
//
// Rule: O-98, O-99.
func TestMetricsExist(t *testing.T) {
	kinds := map[string]string{}
	for line := range strings.Lines(read(t, "docs/spec/metrics.tsv")) {
		cells := strings.Split(line, "\t")
		kinds[cells[1]] = cells[2]
	}
	queries := dashboard(t)
	for _, g := range alertRules(t).Groups {
		for _, r := range g.Rules {
			queries = append(queries, r.Expr)
		}
	}
	require.Greater(t, len(queries), 40)
	for _, q := range queries {
		names := metricName.FindAllString(labelList.ReplaceAllString(q, ""), -1)
		for _, name := range names {
			if base := histogram.ReplaceAllString(name, ""); base != name && kinds[base] == "histogram" {
				continue
			}
			require.Contains(t, kinds, name, q)
			require.NotEqual(t, "histogram", kinds[name], q)
		}
		require.True(t, len(names) > 0 || strings.Contains(q, "up{"), q)
	}
}

// dashboard is all expressions of the dashboard.
func dashboard(t *testing.T) (queries []string) {
	var walk func(any)
	walk = func(x any) {
		switch x := x.(type) {
		case map[string]any:
			if q, ok := x["expr"].(string); ok {
				queries = append(queries, q)
			}
			if q, ok := x["definition"].(string); ok {
				queries = append(queries, q)
			}
			for _, v := range x {
				walk(v)
			}
		case []any:
			for _, v := range x {
				walk(v)
			}
		}
	}
	var board any
	require.NoError(t, json.Unmarshal([]byte(read(t, "deploy/grafana/gosentinel.json")), &board))
	walk(board)
	return queries
}

// Prometheus understands each expression of the dashboard, once Grafana has put
// in its variables.
//
// Rule: O-99.
func TestDashboardParses(t *testing.T) {
	needs(t, "promtool")
	var b strings.Builder
	b.WriteString("groups:\n  - name: dashboard\n    rules:\n")
	variables := strings.NewReplacer("$__rate_interval", "1m", "$__range", "1h")
	for i, q := range dashboard(t) {
		if strings.HasPrefix(q, "label_values(") {
			continue
		}
		text, err := json.Marshal(variables.Replace(q))
		require.NoError(t, err)
		b.WriteString("      - {record: \"q:" + strings.Repeat("x", i+1) + "\", expr: " + string(text) + "}\n")
	}
	file := filepath.Join(t.TempDir(), "dashboard.yml")
	require.NoError(t, os.WriteFile(file, []byte(b.String()), 0o600))
	output(t, "promtool", "check", "rules", file)
}
