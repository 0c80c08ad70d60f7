package main

import (
	"errors"
	"slices"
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
	type attempt = testbed.Attempt
	cut := errors.New("connection closed")
	refused := testbed.ReplyError("READONLY")
	log := func(all ...attempt) []attempt { return all }
	for _, tc := range []struct {
		name    string
		log     []attempt
		want    notice
		written []int
	}{
		{"nothing", nil, notice{gap: 90 * time.Millisecond}, nil},
		{"all is well", log(attempt{End: at(8)}, attempt{End: at(40)}, attempt{End: at(70)}, attempt{End: at(99)}, attempt{End: at(102)}),
			notice{gap: 32 * time.Millisecond}, []int{1, 2, 3}},
		{"cut, and refused once", log(attempt{End: at(5)}, attempt{End: at(12), Err: cut}, attempt{End: at(20), Err: refused}, attempt{End: at(80)}),
			notice{gap: 75 * time.Millisecond, errors: 1, cuts: 1}, []int{3}},
		{"served no more", log(attempt{End: at(5), Err: refused}, attempt{End: at(20)}, attempt{End: at(101)}),
			notice{gap: 80 * time.Millisecond}, []int{1}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			require.Equal(t, tc.want, noticed(tc.log, at(10), at(100)))
			for k, a := range tc.log {
				require.Equal(t, slices.Contains(tc.written, k), a.Err == nil && endedWithin(a, at(10), at(100)))
			}
		})
	}
}

func TestProxyResults(t *testing.T) {
	o := defaults()
	r := sample(o)
	r.rows = []string{addressName}
	require.NoError(t, r.gaps())
	for _, row := range r.results() {
		require.Equal(t, addressName, row.subject, "only the requested subject is reported")
	}
	lost, ok := find(r.results(), "address.manual.lost", variantOurs)
	require.True(t, ok)
	require.Equal(t, []float64{2, 3}, []float64{lost.median, lost.max})
	r.address[0].sides[direct].samples = nil
	require.NoError(t, r.gaps(), "throughput is a subject of its own")
	r.rows = []string{throughputName}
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
