package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// What a client notices from 10 ms to 100 ms: the gap begins with the last write before.
func TestNoticed(t *testing.T) {
	begin := time.Now()
	at := func(ms int) time.Time { return begin.Add(time.Duration(ms) * time.Millisecond) }
	log := func(all ...attempt) []attempt { return all }
	for _, tc := range []struct {
		name string
		log  []attempt
		want notice
	}{
		{"nothing", nil, notice{gap: 90 * time.Millisecond}},
		{"all is well", log(attempt{at(8), written}, attempt{at(40), written}, attempt{at(70), written}, attempt{at(99), written}, attempt{at(102), written}),
			notice{gap: 32 * time.Millisecond, written: []int{1, 2, 3}}},
		{"cut, and refused once", log(attempt{at(5), written}, attempt{at(12), cut}, attempt{at(20), refused}, attempt{at(80), written}),
			notice{gap: 75 * time.Millisecond, errors: 1, cuts: 1, written: []int{3}}},
		{"served no more", log(attempt{at(5), refused}, attempt{at(20), written}, attempt{at(101), written}),
			notice{gap: 80 * time.Millisecond, written: []int{1}}},
	} {
		t.Run(tc.name, func(t *testing.T) { require.Equal(t, tc.want, noticed(tc.log, at(10), at(100))) })
	}
}

func TestWayVerdicts(t *testing.T) {
	for _, tc := range []struct {
		name          string
		measure       wayMeasure
		haproxy, ours float64
		budget        string
		want          verdict
	}{
		{"as fast", wayMeasure{unit: perSecond, share: 1}, 5, 5, "at least HAProxy's", kept},
		{"slower", wayMeasure{unit: perSecond, share: 1}, 5, 4.9, "at least HAProxy's", missed},
		{"a little slower", wayMeasure{unit: perSecond, share: 0.95}, 100, 95, "at least 0.95 of HAProxy's", kept},
		{"a little dearer", wayMeasure{unit: microseconds, share: 1.1}, 10, 11, "at most 1.1 of HAProxy's", kept},
		{"dearer", wayMeasure{unit: microseconds, share: 1}, 10, 11, "at most HAProxy's", missed},
		{"little", wayMeasure{unit: kilobytes, most: 1}, 0, 1, "<= 1", kept},
		{"too much", wayMeasure{unit: kilobytes, most: 1}, 9, 1.1, "<= 1", missed},
		{"no HAProxy", wayMeasure{unit: perSecond, share: 1}, 0, 5, "at least HAProxy's", unjudged},
		{"not measured", wayMeasure{unit: kilobytes, most: 1}, 9, 0, "<= 1", unjudged},
		{"no budget", wayMeasure{unit: kilobytes}, 1, 2, "", unjudged},
	} {
		t.Run(tc.name, func(t *testing.T) {
			for w, v := range map[way]float64{viaHAProxy: tc.haproxy, viaOurs: tc.ours} {
				if v > 0 {
					tc.measure.sides[w].samples = []float64{v}
				}
			}
			require.Equal(t, tc.want, tc.measure.verdict())
			require.Equal(t, tc.budget, tc.measure.budgetText())
		})
	}
}

// Each fault has a row for each way, with the median and the worst of all that is noticed.
func TestAddressTables(t *testing.T) {
	o := defaults()
	r := sample(o)
	r.rows = []string{addressName}
	require.NoError(t, r.gaps())
	sections := r.sections()
	require.Len(t, sections, 2, "only what was asked for")
	for _, s := range sections {
		for _, row := range s.rows {
			require.Len(t, row, len(s.heads), row)
		}
	}
	require.Contains(t, sections[0].rows, []string{"P=1 GET key, /s", "2.0", "2.0", "2.0", "3", "at least HAProxy's", "kept"})
	require.Contains(t, sections[1].rows, []string{"SENTINEL FAILOVER", "ours", "3", "2.0 / 3.0", "2 / 3", "2 / 3", "2 / 3"})
	require.Len(t, sections[1].rows, 4*7)
	r.address[0].sides[direct].samples = nil
	require.EqualError(t, r.gaps(), "address.get has no figure of direct")

	o.only = "ours"
	for _, m := range addressMeasures(o) {
		require.NotContains(t, m.ways, viaHAProxy)
	}
}

// HAProxy asks the servers; that of the chart follows those whom two Sentinels name.
func TestHAProxyFile(t *testing.T) {
	c := &testbed.Cluster{Name: "mm",
		Redis:     []*testbed.Redis{{Process: &testbed.Process{Name: "redis1"}, Host: "127.0.0.1", Port: 7001}},
		Sentinels: []*testbed.Sentinel{{Process: &testbed.Process{Name: "sentinel1"}, Host: "127.0.0.1", Port: 7002}}}
	const line = "\n    "
	plain := haproxyFile(viaHAProxy, "127.0.0.1:7000", 10, c)
	for _, want := range []string{"bind 127.0.0.1:7000", `tcp-check send INFO\ replication\r\n`, "tcp-check expect string role:master",
		"default-server check inter 3s", "server redis1 127.0.0.1:7001"} {
		require.Contains(t, plain, line+want+"\n")
	}
	require.NotContains(t, plain, "7002")
	chart := haproxyFile(viaChart, "127.0.0.1:7000", 10, c)
	_, named, found := strings.Cut(chart, "\nbackend redis1-is-named\n")
	require.True(t, found)
	require.Contains(t, chart, line+"use-server redis1 if { srv_is_up(redis1) } { nbsrv(redis1-is-named) ge 2 }\n")
	for _, want := range []string{`tcp-check send SENTINEL\ get-master-addr-by-name\ mm\r\n`, "tcp-check expect string 7001", "server sentinel1 127.0.0.1:7002"} {
		require.Contains(t, named, "    "+want+"\n")
	}
}
