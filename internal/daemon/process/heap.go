package process

import (
	"context"
	"runtime"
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

// heapGrowth returns the garbage collector's percentage. inUse is the live heap after the last
// collection, or 0 if there was none, and allocated is the allocation during the last heapLook.
func heapGrowth(inUse, allocated uint64) int {
	if inUse == 0 {
		return usualGrowth
	}
	spare := min(spareHeap, allocated*uint64(collectionGap/heapLook))
	return int(max(lowestGrowth, min(mostGrowth, spare*100/inUse)))
}

// nextCollection returns a channel that is closed after the next garbage collection.
func nextCollection() <-chan struct{} {
	done := make(chan struct{})
	runtime.AddCleanup(new(*byte), func(done chan struct{}) { close(done) }, done)
	return done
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
	collected := nextCollection()
	for {
		limit := mostGrowth
		select {
		case <-ticks:
			metrics.Read(total)
			allocated = total[0].Value.Uint64() - before
			before += allocated
		case <-collected:
			// A percentage that suits a small heap must not wait for the tick after the heap has grown.
			collected, limit = nextCollection(), percent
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
