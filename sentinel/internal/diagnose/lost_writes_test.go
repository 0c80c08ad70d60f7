package diagnose

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/lostwrites"
	"gosentinel/replication"
)

// Rule: D-8.
func TestSurvivorRisk(t *testing.T) {
	const period = 2 * time.Second
	for _, tc := range []struct {
		survivor Survivor
		want     string
	}{
		{Survivor{IsOutdated: true}, "the master was missing, and this server was not known to have its data"},
		{Survivor{IsLinkDown: true, Missed: LinkAgeMargin}, ""},
		{Survivor{IsLinkDown: true, Missed: 3 * time.Second}, "its replication link had failed about 3 s before the master"},
		{Survivor{Missed: period + LinkAgeMargin}, ""},
		{Survivor{Missed: 5 * time.Second}, "it had received nothing for about 5 s before the master failed"},
		{Survivor{Missed: 5 * time.Second, IsInCluster: true}, ""},
	} {
		tc.survivor.HelloPeriod = period
		require.Equal(t, tc.want, tc.survivor.Risk(), "%+v", tc.survivor)
		require.Equal(t, tc.want != "", tc.survivor.IsAtRisk(), "%+v", tc.survivor)
	}
}

// Rule: D-17.
func TestWriteLossRecord(t *testing.T) {
	a, b := replication.Addr{Host: "a", IP: "192.0.2.1", Port: 1}, replication.Addr{Host: "b", IP: "192.0.2.2", Port: 2}
	for _, tc := range []struct {
		loss           WriteLoss
		text, copyFrom string
	}{
		{WriteLoss{Former: a, Successor: b}, "the promotion of 192.0.2.2:2 may have lost writes: why", "192.0.2.1:1"},
		{WriteLoss{Former: a, Successor: a, IsRestart: true, HasJournal: true}, "the restart of 192.0.2.1:1 may have lost writes: why", ""},
		{WriteLoss{Former: a, Successor: b, ShowsHostNames: true, HasJournal: true},
			"the promotion of b:2 may have lost writes: why. The journal on a has the former master's writes, unless it is turned off", ""},
	} {
		tc.loss.Evidence = "why"
		require.Equal(t, lostwrites.Record{At: 7, Text: tc.text, CopyFrom: tc.copyFrom}, tc.loss.Record(7))
	}
}
