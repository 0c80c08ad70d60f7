package metrics

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/diagnosis"
	"gosentinel/sentinel/status"
)

func masterNamed(name string) status.Overview {
	lag := int64(5)
	return status.Overview{
		Name: name, Address: "[::1]:6379", Replicas: 2, OKReplicas: 1, Sentinels: 3, OKSentinels: 3, Quorum: 2, Quorate: "OK", QuorateOK: true,
		LastPongMS: 1500, LagBytes: &lag, SwitchedAt: 2000, Ready: true, DownAfterMS: 1000, Resources: &status.ServerResources{},
		Failovers: status.FailoverCounts{Switched: 1, LedLast: true, Duration: time.Second, Measured: true},
		Journal:   status.JournalReach{Oldest: 1, Newest: 2}, LastBackup: new(int64(3)),
		Diagnosis: &status.Diagnosis{Problems: []diagnosis.Problem{{Code: "host-loss"}, {Code: "host-loss"}}},
		Problems:  status.Problems{{Master: name, Code: "host-loss", Text: "one host"}, {Master: name, Code: "host-loss", Text: "another"}},
	}
}

// exporterOf exports what is in all.
func exporterOf(level string, all *[]status.Overview) *Exporter {
	p := NewProcess()
	p.Turned(time.Millisecond, time.Second)
	p.Told("tick")
	p.Event("+sdown")
	p.Saved(time.Millisecond, false)
	p.LookedUp(true)
	p.Script("ok")
	p.Served("/livez", "200")
	p.Reported(&status.Report{Master: "m", Role: "leader", Cause: "down", Result: "switched", Phases: map[string]int64{"writable_us": 8900}})
	return NewExporter(p, Source{
		Masters: func() ([]status.Overview, error) { return *all, nil },
		Details: func() ([]status.Detail, error) {
			age, lag := int64(9), int64(1)
			return []status.Detail{{
				Overview: (*all)[0], SentinelList: []status.PeerDetail{{Address: "10.0.0.1:26379"}},
				ReplicaList: []status.ReplicaDetail{{Standing: status.Standing{Replica: "r:1", InfoAgeMS: &age}, LagBytes: &lag}},
			}}, nil
		},
		Clusters: func() ([]status.ClusterOverview, error) {
			return []status.ClusterOverview{{Name: "drx", Shards: []string{"drx/m1", "drx/m2"}, Up: 1, Hosts: []status.ClusterHost{{IfLost: "ask"}, {IfLost: "ask"}}}}, nil
		},
		Vitals: func() (status.Vitals, error) { return status.Vitals{Masters: len(*all)}, nil },
		Info: func() string {
			text := "uptime_in_seconds:5\r\nserver_time_usec:9000000\r\n"
			for _, m := range fromINFO {
				text += m.field + ":1\r\n"
			}
			return text
		},
		Failing: func() bool { return false },
		Proxies: func() []map[string]any { return []map[string]any{{"id": "app", "clients": int64(3)}} },
		Expiry: func() map[string]time.Time {
			return map[string]time.Time{"server": time.Unix(5, 0), "client": time.Unix(6, 0)}
		},
	}, level)
}

// What is exported is what the page has, and nothing else but Go's own; all has the
// form that Prometheus wants, but for a name that is redis_exporter's.
//
// Rule: O-10, O-24, O-25, P-113.
func TestNames(t *testing.T) {
	all := []status.Overview{masterNamed("m")}
	all[0].Sync = blockedSync()
	out, done, err := exporterOf("instances", &all).Gather()
	require.NoError(t, err)
	defer done()
	problems, err := promlint.NewWithMetricFamilies(out).Lint()
	require.NoError(t, err)
	require.Len(t, problems, 1)
	require.Equal(t, "redis_sentinel_master_setting_down_after_milliseconds", problems[0].Metric)

	var got, want []string
	for _, f := range out {
		if !strings.HasPrefix(f.GetName(), "go_") && !strings.HasPrefix(f.GetName(), "process_") {
			var labels []string
			for _, l := range f.Metric[0].Label {
				labels = append(labels, l.GetName())
			}
			slices.Sort(labels)
			got = append(got, f.GetName()+" "+strings.ToLower(f.GetType().String())+" "+strings.Join(labels, ","))
		}
	}
	page, err := os.ReadFile("../../../docs/spec/metrics.tsv")
	require.NoError(t, err)
	for line := range strings.Lines(string(page)) {
		if f := strings.Split(strings.TrimRight(line, "\n"), "\t"); f[0] != "group" && f[0] != "proxy" { // package proxyd checks its own group
			labels := strings.Split(f[3], ",")
			slices.Sort(labels)
			want = append(want, f[1]+" "+f[2]+" "+strings.Join(labels, ","))
		}
	}
	slices.Sort(want)
	slices.Sort(got)
	require.Equal(t, want, got)
}

// The families are used again: a master that is gone is gone from the next scrape.
//
// Rule: O-25.
func TestMastersComeAndGo(t *testing.T) {
	var all []status.Overview
	e := exporterOf("masters", &all)
	series := func() (names []string) {
		out, done, err := e.Gather()
		require.NoError(t, err)
		defer done()
		for _, f := range out {
			if f.GetName() == "redis_sentinel_master_status" {
				for _, m := range f.Metric {
					names = append(names, m.Label[0].GetValue()+" "+m.Label[1].GetValue()+" "+m.Label[2].GetValue()+" "+fmt.Sprint(m.Gauge.GetValue()))
				}
			}
		}
		return names
	}
	require.Empty(t, series())
	all = []status.Overview{masterNamed("a"), masterNamed("b")}
	all[1].SDown = true
	require.Equal(t, []string{"a ::1:6379 ok 1", "b ::1:6379 sdown 0"}, series())
	all = all[1:]
	require.Equal(t, []string{"b ::1:6379 sdown 0"}, series())
	all[0].ODown = true
	require.Equal(t, []string{"b ::1:6379 odown 0"}, series())
}

// Code that updates a metric need not check whether metrics are enabled.
func TestNilProcess(*testing.T) {
	var p *Process
	p.Turned(1, 1)
	p.Told("")
	p.Event("")
	p.Saved(1, true)
	p.LookedUp(true)
	p.Script("")
	p.Served("", "")
	p.Reported(&status.Report{Result: "switched"})
}

// BenchmarkGather makes what one scrape of 3000 masters needs.
func BenchmarkGather(b *testing.B) {
	all := make([]status.Overview, 3000)
	for i := range all {
		all[i] = masterNamed(fmt.Sprintf("master-%d", i))
	}
	e := exporterOf("masters", &all)
	b.ReportAllocs()
	for b.Loop() {
		_, done, err := e.Gather()
		if err != nil {
			b.Fatal(err)
		}
		done()
	}
}

// Each host of a Redis Cluster counts once, by what its loss would mean.
//
// Rule: CL-84.
func TestClusters(t *testing.T) {
	all := []status.Overview{}
	out, done, err := exporterOf("masters", &all).Gather()
	require.NoError(t, err)
	defer done()
	got := map[string]float64{}
	for _, f := range out {
		if name, ours := strings.CutPrefix(f.GetName(), "gosentinel_cluster_"); ours {
			for _, m := range f.Metric {
				require.Equal(t, "drx", m.Label[0].GetValue())
				got[name+" "+m.Label[len(m.Label)-1].GetValue()] = m.Gauge.GetValue()
			}
		}
	}
	require.Len(t, got, 13)
	require.Equal(t, []float64{2, 1, 2, 0}, []float64{got["masters drx"], got["masters_up drx"], got["host_loss ask"], got["host_loss self"]})
}
