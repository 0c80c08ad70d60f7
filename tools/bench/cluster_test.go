package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// Redis Clusters are measured when they are asked for, and each row shows its runs and
// those that came to no end.
func TestClusterTable(t *testing.T) {
	o, err := parse([]string{"-rows", "cluster", "-only", "ours"})
	require.NoError(t, err)
	r := newReport(o, bothKinds, testbed.Programs{})
	require.NotEmpty(t, r.clusters)
	for _, row := range r.clusters {
		require.True(t, row.helper.hasSentinels())
		require.ErrorContains(t, r.gaps(), row.fault.name)
		row.never = []time.Duration{time.Minute}
	}
	require.NoError(t, r.gaps())
	row := r.clusters[0]
	row.sides[writableFigure].samples = []float64{1200, 1100, 1300}
	row.sides[lostFigure].samples = []float64{4}
	got, ok := find(r.results(), "one of three masters is killed/15000/writable", "rescue")
	require.True(t, ok)
	require.Equal(t, []float64{1200, 1300}, []float64{got.median, got.max})
	require.Equal(t, "not within 60 s in 1 of 4 runs", got.note)
}
