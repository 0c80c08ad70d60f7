package proxyd

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"gosentinel/internal/proxy/engine"
)

// tracker follows the topology and passes it to the engine: loop for a master that Sentinels
// monitor, and shards for a cluster.
type tracker interface {
	// run returns when ctx ends.
	run(ctx context.Context)
	// leave announces the start or the failure of a hot restart, and reports whether it may start.
	leave(begins bool) bool
}

// tracking is the part that all trackers have. Other goroutines use only its channels and refresh.
type tracking struct {
	set      *Settings
	keys     *keys
	log      *slog.Logger
	engine   *engine.Engine
	resolver *resolver
	exposure *exposure
	dormancy *dormancy

	wanted   chan struct{}
	asked    chan order
	settings chan Settings
	inspect  chan inspection
	verdicts chan isolationVerdict // holds the newest
	// ready is closed once the engine has a topology with which it can continue another process's clients.
	ready     chan struct{}
	markReady func()
}

func newTracking(set *Settings, keys *keys, log *slog.Logger) tracking {
	ready := make(chan struct{})
	resolver := newResolver(set.Map, log)
	resolver.leadsTo = func(announced, dialled string) { keys.names.note(announced, dialled) }
	return tracking{
		set: set, keys: keys, log: log, resolver: resolver, exposure: newExposure(keys, log), dormancy: newDormancy(),
		wanted: make(chan struct{}, 1), asked: make(chan order), settings: make(chan Settings), inspect: make(chan inspection),
		verdicts: make(chan isolationVerdict, 1), ready: ready, markReady: sync.OnceFunc(func() { close(ready) }),
	}
}

// refresh is engine.Options.Refresh. It takes no lock while an earlier call is still pending.
func (t *tracking) refresh() {
	select {
	case t.wanted <- struct{}{}:
	default:
	}
}

// inspection is a request for a tracker's snapshot.
type inspection struct {
	wantLease bool          // request a lease, as a write would
	reply     chan snapshot // has room for one
}

// snapshot is the state of a tracker.
type snapshot struct {
	nodes      []engine.Node // of the main endpoint
	readers    []engine.Node // the replicas of the read-only endpoint that are not among nodes
	unassigned int           // slots without an owner, if the proxy serves a whole cluster
	sources    int           // connected Sentinels or cluster nodes
	lease      time.Duration // time left on the write lease, if the proxy may send writes under it
	isolated   error         // why the proxy refuses remote clients, if it does
}

// snapshot may be called from any goroutine. It fails if ctx ends before the tracker responds.
func (t *tracking) snapshot(ctx context.Context, wantLease bool) (snapshot, error) {
	q := inspection{wantLease, make(chan snapshot, 1)}
	select {
	case t.inspect <- q:
		return <-q.reply, nil
	case <-ctx.Done():
		return snapshot{}, ctx.Err()
	}
}
