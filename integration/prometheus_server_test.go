package integration

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

const (
	alertRulesPath = "../deploy/prometheus/gosentinel.rules.yml"
	grafanaPath    = "../deploy/grafana/gosentinel.json"
	// prometheusPatience allows for a TILT on a busy machine.
	prometheusPatience = 90 * time.Second
)

// grafanaDashboard is the part of the Grafana dashboard that queries Prometheus.
type grafanaDashboard struct {
	Annotations struct {
		List []struct{ Name, Expr, TitleFormat string }
	}
	Templating struct {
		List []struct{ Name, Definition, AllValue string }
	}
	Panels []struct {
		Title, Type string
		Targets     []grafanaQuery
	}
}

type grafanaQuery struct{ Expr, LegendFormat string }

func readGrafanaDashboard(t *testing.T) *grafanaDashboard {
	text, err := os.ReadFile(grafanaPath)
	require.NoError(t, err)
	var d grafanaDashboard
	require.NoError(t, json.Unmarshal(text, &d))
	return &d
}

// queries returns the queries of each panel and annotation by title. A table's title ends in " (table)".
func (d *grafanaDashboard) queries() map[string][]grafanaQuery {
	all := map[string][]grafanaQuery{}
	for _, annotation := range d.Annotations.List {
		all[annotation.Name] = []grafanaQuery{{annotation.Expr, annotation.TitleFormat}}
	}
	for _, panel := range d.Panels {
		switch panel.Type {
		case "row":
		case "table":
			all[panel.Title+" (table)"] = []grafanaQuery{{panel.Targets[0].Expr, "{{instance}} {{master_name}} {{master_address}} {{master_status}}"}}
		default:
			all[panel.Title] = panel.Targets
		}
	}
	return all
}

// prometheusServer is a Prometheus that evaluates the shipped alert rules.
type prometheusServer struct {
	t *testing.T
	*fixture.Prometheus
	dashboard *grafanaDashboard
	// tolerated are alerts that an overloaded machine can cause at any time.
	tolerated []string
	// verified collects the alerts that were active and the panels that showed a value other than 0.
	verified *sync.Map
}

// startPrometheus scrapes the targets as job "gosentinel", and returns after their first scrape.
// An unrelated job has a target that is down.
func startPrometheus(t *testing.T, bed *testbed.Bed, verified *sync.Map, targets ...string) *prometheusServer {
	server := fixture.StartPrometheus(t, bed, fixture.WithoutDelays(t, alertRulesPath), fmt.Sprintf(`
  - {job_name: gosentinel, static_configs: [{targets: %s}]}
  - {job_name: unrelated, static_configs: [{targets: ["127.0.0.1:%d"]}]}`, must(json.Marshal(targets)), bed.Port()))
	p := &prometheusServer{t: t, Prometheus: server, dashboard: readGrafanaDashboard(t), tolerated: []string{"LoopLate", "Tilt"}, verified: verified}
	p.expectValue(`count(gosentinel_build_info) + count(up{job="unrelated"})`, float64(len(targets)+1))
	return p
}

type prometheusSample struct {
	Metric map[string]string
	Value  [2]any // the time, and the value as text
}

func (s prometheusSample) value() float64 { return must(strconv.ParseFloat(s.Value[1].(string), 64)) }

func (p *prometheusServer) query(expr string) ([]prometheusSample, error) {
	var data struct{ Result []prometheusSample }
	err := p.Get("query?query="+url.QueryEscape(expr), &data)
	return data.Result, err
}

// expectValue waits until expr has exactly one sample, with the given value.
func (p *prometheusServer) expectValue(expr string, want float64) {
	p.t.Helper()
	fixture.Until(p.t, prometheusPatience, func() error {
		samples, err := p.query(expr)
		if err == nil && (len(samples) != 1 || samples[0].value() != want) {
			err = fmt.Errorf("%s is %v, want %v", expr, samples, want)
		}
		return err
	})
}

// expectAlerts waits until exactly the named alerts are firing, and returns their
// annotations by name. promtool's tests cover how long an alert stays pending.
func (p *prometheusServer) expectAlerts(want ...string) map[string]map[string]string {
	p.t.Helper()
	slices.Sort(want)
	since := time.Now()
	var active map[string]map[string]string
	fixture.Until(p.t, prometheusPatience, func() (err error) {
		active, err = p.activeAlerts(since)
		got := slices.DeleteFunc(slices.Sorted(maps.Keys(active)), func(name string) bool {
			return slices.Contains(p.tolerated, name) && !slices.Contains(want, name)
		})
		if err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("the active alerts are %v, want %v", got, want)
		}
		return err
	})
	for _, name := range want {
		p.verified.Store(name, true)
		require.NotRegexp(p.t, "<no value>|error expanding", fmt.Sprint(active[name]))
	}
	return active
}

// activeAlerts fails unless every rule has been evaluated successfully after the given time.
func (p *prometheusServer) activeAlerts(since time.Time) (map[string]map[string]string, error) {
	var data struct {
		Groups []struct {
			Rules []struct {
				Name, Health, LastError string
				LastEvaluation          time.Time
				Alerts                  []struct{ Annotations map[string]string }
			}
		}
	}
	err := p.Get("rules", &data)
	active := map[string]map[string]string{}
	for _, group := range data.Groups {
		for _, rule := range group.Rules {
			if rule.Health != "ok" || rule.LastEvaluation.Before(since) {
				return nil, fmt.Errorf("rule %s has not been evaluated: %s", rule.Name, rule.LastError)
			}
			for _, alert := range rule.Alerts {
				active[rule.Name] = alert.Annotations
			}
		}
	}
	return active, err
}

// variables replaces the dashboard's variables as Grafana does if All is selected for each.
func (p *prometheusServer) variables() (*strings.Replacer, error) {
	pairs := []string{"$__rate_interval", "10m", "$__range", "1h"}
	labelValues := regexp.MustCompile(`^label_values\((.*), (\w+)\)$`)
	for _, variable := range p.dashboard.Templating.List {
		definition := labelValues.FindStringSubmatch(strings.NewReplacer(pairs...).Replace(variable.Definition))
		if definition == nil {
			continue // the data source
		}
		var values []string
		err := p.Get("label/"+definition[2]+"/values?match[]="+url.QueryEscape(definition[1]), &values)
		if err != nil || len(values) == 0 {
			return nil, fmt.Errorf("variable %s has no values: %v", variable.Name, err)
		}
		pairs = append(pairs, "$"+variable.Name, cmp.Or(variable.AllValue, strings.Join(values, "|")))
	}
	return strings.NewReplacer(pairs...), nil
}

var legendLabel = regexp.MustCompile(`{{(\w+)}}`)

// panel returns the current values of a panel by legend, without those that are 0.
func (p *prometheusServer) panel(title string) (map[string]float64, error) {
	queries := p.dashboard.queries()[title]
	require.NotEmpty(p.t, queries, "the dashboard has no panel %q", title)
	variables, err := p.variables()
	if err != nil {
		return nil, err
	}
	values := map[string]float64{}
	for _, q := range queries {
		samples, err := p.query(variables.Replace(q.Expr))
		if err != nil {
			return nil, err
		}
		for _, sample := range samples {
			legend := strings.TrimSpace(legendLabel.ReplaceAllStringFunc(q.LegendFormat, func(label string) string { return sample.Metric[strings.Trim(label, "{}")] }))
			require.NotContains(p.t, values, legend, "panel %q has two series with one legend", title)
			values[legend] = sample.value()
			if strings.HasSuffix(title, " (table)") {
				values[legend] = 1 // the row exists
			}
		}
	}
	maps.DeleteFunc(values, func(_ string, value float64) bool { return value == 0 })
	return values, nil
}

// checkPanel waits until the values of a panel satisfy ok.
func (p *prometheusServer) checkPanel(title, want string, ok func(values map[string]float64) bool) {
	p.t.Helper()
	fixture.Until(p.t, prometheusPatience, func() error {
		values, err := p.panel(title)
		if err != nil {
			return err
		}
		if !ok(values) {
			return fmt.Errorf("panel %q shows %v, want %s", title, values, want)
		}
		if len(values) > 0 {
			p.verified.Store(title, true)
		}
		return nil
	})
}

type panelValues = map[string]float64

// expectPanels waits until each panel shows exactly the given values, besides any that are 0.
func (p *prometheusServer) expectPanels(panels map[string]panelValues) {
	p.t.Helper()
	for title, want := range panels {
		p.checkPanel(title, fmt.Sprint(want), func(values panelValues) bool { return maps.Equal(values, want) })
	}
}

// expectSeries waits until one series of a panel is between low and high, and not 0.
func (p *prometheusServer) expectSeries(title, legend string, low, high float64) {
	p.t.Helper()
	p.checkPanel(title, fmt.Sprintf("%q from %v to %v", legend, low, high), func(values panelValues) bool {
		value, found := values[legend]
		return found && !math.IsNaN(value) && low <= value && value <= high
	})
}

// expectStableSeries fails if any counter has decreased or any timestamp has changed.
//
// Rule: O-24a.
func (p *prometheusServer) expectStableSeries() {
	p.t.Helper()
	var names []string
	require.NoError(p.t, p.Get("label/__name__/values?match[]="+url.QueryEscape(`{__name__=~"(gosentinel|redis)_.*"}`), &names))
	require.Contains(p.t, names, "redis_start_time_seconds")
	for _, name := range names {
		switch {
		case strings.HasSuffix(name, "_total"):
			require.Empty(p.t, must(p.query("resets("+name+"[1h]) > 0")), name)
		case strings.HasSuffix(name, "_timestamp_seconds"), strings.HasSuffix(name, "_time_seconds"):
			require.Empty(p.t, must(p.query("changes("+name+"[1h]) > 0")), name)
		}
	}
}
