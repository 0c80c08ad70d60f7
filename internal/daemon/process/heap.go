package process

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// Between collections, the heap may grow by what the process allocates in collectionGap, up to
// spareHeap, and by at least lowestGrowth percent. A Sentinel with many clients thus collects
// rarely, and an idle one keeps little spare memory.
const (
	collectionGap = 2 * time.Second
	spareHeap     = 24 << 20 // bytes
	lowestGrowth  = 50       // percent of what is in use
	mostGrowth    = 800
	usualGrowth   = 100 // that of the runtime
)

// heapLook is how often the heap and the allocation rate are measured.
const heapLook = time.Second

// heapRecheck is how often the heap is measured while it may more than double. At 1 GB/s, a process allocates
// less than spareHeap in this time. runtime.AddCleanup reports a collection too late: a cleanup needs the
// sweep, which on a busy host can last until the heap has reached its next goal.
const heapRecheck = 20 * time.Millisecond

// heapGrowth returns the garbage collector's percentage. inUse is the live heap after the last
// collection, or 0 if there was none, and allocated is the allocation during the last heapLook.
func heapGrowth(inUse, allocated uint64) int {
	if inUse == 0 {
		return usualGrowth
	}
	spare := min(spareHeap, allocated*uint64(collectionGap/heapLook))
	return int(max(lowestGrowth, min(mostGrowth, spare*100/inUse)))
}

// TuneGC adapts the garbage collector's target percentage to the live heap until ctx is done.
// Do not call it if GOGC is set.
func TuneGC(ctx context.Context) {
	tick := time.NewTicker(heapLook)
	defer tick.Stop()
	tuneGC(ctx, tick.C)
}

func tuneGC(ctx context.Context, ticks <-chan time.Time) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	total := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	var before, allocated uint64
	percent := usualGrowth
	for {
		// An idle process must not wake up this often. Before the first tick, it is still loading its masters.
		var recheck <-chan time.Time
		if percent > usualGrowth || before == 0 {
			recheck = time.After(heapRecheck)
		}
		limit := mostGrowth
		select {
		case <-ticks:
			metrics.Read(total)
			allocated = total[0].Value.Uint64() - before
			before += allocated
		case <-recheck:
			// A percentage that suits a small heap must not wait for the tick after the heap has grown.
			limit = percent
		case <-ctx.Done():
			return
		}
		metrics.Read(live)
		want := min(limit, heapGrowth(live[0].Value.Uint64(), allocated))
		if 10*abs(want-percent) > percent { // setting it stops the world for a moment
			percent = want
			debug.SetGCPercent(percent)
		}
	}
}

func abs(n int) int { return max(n, -n) }
