package process

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHeapGrowth(t *testing.T) {
	for _, tc := range []struct {
		name  string
		inUse uint64
		want  int
	}{
		{"nothing known", 0, 100},
		{"one master", 2 << 20, 800},
		{"a hundred masters", 6 << 20, 400},
		{"a thousand", 24 << 20, 100},
		{"three thousand", 72 << 20, 50},
		{"however many", 1 << 40, 50},
	} {
		t.Run(tc.name, func(t *testing.T) {
			require.Equal(t, tc.want, heapGrowth(tc.inUse, spareHeap))
		})
	}
	require.Equal(t, lowestGrowth, heapGrowth(6<<20, 1<<19), "an idle Sentinel")
}

func TestGrowthFallsAfterACollectionWithoutATick(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(usualGrowth))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go tuneGC(ctx, nil)
	live := make([]byte, 4*spareHeap)
	require.Eventually(t, func() bool {
		runtime.GC()
		percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(percent)
		return percent[0].Value.Uint64() == lowestGrowth
	}, 30*time.Second, 10*time.Millisecond)
	runtime.KeepAlive(live)
}

func TestRaisedGrowthFallsBeforeTheNextTick(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(usualGrowth))
	ticks := make(chan time.Time)
	go tuneGC(t.Context(), ticks)
	growth := func() uint64 {
		runtime.GC()
		percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(percent)
		return percent[0].Value.Uint64()
	}
	runtime.KeepAlive(make([]byte, spareHeap)) // a high allocation rate raises the percentage
	runtime.GC()
	ticks <- time.Now()
	require.Eventually(t, func() bool { return growth() > usualGrowth }, 30*time.Second, 10*time.Millisecond)

	live := make([]byte, 4*spareHeap)
	require.Eventually(t, func() bool { return growth() == lowestGrowth }, 30*time.Second, 10*time.Millisecond)
	runtime.KeepAlive(live)
}
