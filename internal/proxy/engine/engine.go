package engine

import (
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/proxy/guard"
	"gosentinel/internal/proxy/managed"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/sys/platform"
)

// Endpoint is a kind of listener. Each has its own Topology.
type Endpoint uint8

const (
	Main Endpoint = iota
	ReadOnly
	endpoints
)

// Options are the settings of an Engine that cannot change. Any goroutine may call the
// functions, and they must not block.
type Options struct {
	Name    string // the master's name, for error messages
	Workers int
	// Sharded says that the topologies are of a whole cluster, which clients see as one server.
	Sharded bool
	// SplitMSet allows a non-atomic MSET across slots.
	SplitMSet bool
	// ManagedBy is the owner of the servers' configuration.
	ManagedBy managed.Owner
	Log       *slog.Logger
	Now       func() time.Duration                            // the clock of leases; nil means Now
	Dial      func(to netip.AddrPort) (sockets.Socket, error) // nil means plain TCP
	// Applied reports the oldest round that a worker still uses, and whether writes are held
	// and none is in flight. It may be nil.
	Applied func(guard.Applied)
	// Refresh reports that a request is waiting for a lease, or that the topology looks outdated.
	Refresh func()
	// Confirm calls done once the masters have been polled again and any change has been passed to
	// Update. It is required if Sharded is set.
	Confirm func(done func())
	// IsRemote reports whether a server's protected mode applies to a client. nil means to none.
	IsRemote func(client *sockets.Socket) bool
	// Protection returns the state of a server on loopback, without blocking. It is required with IsRemote.
	Protection func(server netip.AddrPort) Protection
}

// Limits are the settings that can change while the Engine runs.
type Limits struct {
	MaxClients   int
	ClientBuffer int64         // bytes that the proxy buffers for one client
	TotalBuffer  int64         // bytes that it buffers for all clients together
	IdleTimeout  time.Duration // 0 means that idle clients stay connected
}

// Engine serves the clients of one proxy process. All its methods are safe for concurrent use.
type Engine struct {
	options Options
	workers []*worker
	running sync.WaitGroup
	started bool // false only in tests that run the workers' rounds on their own goroutine

	limits             atomic.Pointer[Limits]
	hold               atomic.Int64 // a time.Duration
	lastID             atomic.Int64
	clients            [endpoints]atomic.Int64
	rejected           atomic.Uint64
	reportedRejections atomic.Uint64 // rejected, at the last call of Service
	turn               atomic.Uint32
	wrote              atomic.Bool
	received           atomic.Bool
	unreachable        atomic.Value // the name of a node; see Unreachable
	unsettled          atomic.Int64 // workers that may still be moving subscriptions after a layout change

	commands catalogSource
	scripts  scriptCache
	memory   memoryLedger
	refusals refusalLog

	mu      sync.Mutex
	layout  uint64
	applied []guard.Applied // by worker
}

// Now is the clock of leases. It advances while the machine is suspended, except on FreeBSD.
//
// Rule: P-35.
func Now() time.Duration {
	return platform.Uptime()
}

// New starts the workers. Requests wait for at most hold until Update supplies a topology.
func New(o Options, limits Limits, hold time.Duration) (*Engine, error) {
	e, err := newEngine(o, limits, hold)
	if err != nil {
		return nil, err
	}
	e.start()
	return e, nil
}

func newEngine(o Options, limits Limits, hold time.Duration) (*Engine, error) {
	if o.Now == nil {
		o.Now = Now
	}
	if o.Dial == nil {
		o.Dial = sockets.Dial
	}
	e := &Engine{options: o, applied: make([]guard.Applied, max(1, o.Workers))}
	e.commands.init()
	e.SetLimits(limits)
	e.SetHold(hold)
	for index := range e.applied {
		w, err := newWorker(e, index)
		if err != nil {
			for _, w := range e.workers {
				w.loop.Close()
			}
			return nil, err
		}
		e.workers = append(e.workers, w)
	}
	return e, nil
}

func (e *Engine) start() {
	e.started = true
	for _, w := range e.workers {
		e.running.Go(w.run)
	}
}

// Update replaces the topology of the Main endpoint. Options.Applied reports round once all
// workers use it.
func (e *Engine) Update(t Topology, round uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	moved := t.Layout() != e.layout
	if e.layout = t.Layout(); moved {
		e.unsettled.Add(int64(len(e.workers)))
	}
	e.broadcast(func(w *worker) {
		if w.round = round; moved {
			w.unsettled++
			w.settleBy, w.moveBy = w.now+maxSettleTime, w.now+maxMoveTime
		}
		w.adopt(Main, t)
	})
}

// UpdateReadOnly replaces the topology of the ReadOnly endpoint.
func (e *Engine) UpdateReadOnly(t Topology) {
	e.broadcast(func(w *worker) { w.adopt(ReadOnly, t) })
}

// SetHold sets how long a request may wait for a node that can serve it.
func (e *Engine) SetHold(d time.Duration) { e.hold.Store(int64(d)) }

// SetLimits changes the limits. A lower MaxClients disconnects no client.
func (e *Engine) SetLimits(l Limits) {
	e.limits.Store(&l)
	e.broadcast(func(*worker) {}) // each worker sets its timer again
}

// Wrote reports whether a write was sent or in flight since the previous call.
func (e *Engine) Wrote() bool { return e.wrote.Swap(false) }

// Unreachable returns the latest node to which a connection has failed since the previous call, or "".
// A server that is only slow or is still a replica does not count.
func (e *Engine) Unreachable() string {
	name, _ := e.unreachable.Swap("").(string)
	return name
}

// Accept serves a new client.
//
// Rule: P-93.
func (e *Engine) Accept(at Endpoint, sock sockets.Socket) {
	e.clients[at].Add(1)
	if e.Clients(Main)+e.Clients(ReadOnly) > e.limits.Load().MaxClients {
		e.clients[at].Add(-1)
		e.rejected.Add(1)
		e.LogRefusal("refused a client: max-clients is reached", "address", sock.PeerAddress(), "limit", e.limits.Load().MaxClients)
		sock.Refuse("-ERR max number of clients reached\r\n")
		return
	}
	sock.TuneClient()
	id := e.lastID.Add(1)
	e.nextWorker().post(func(w *worker) { w.addClient(at, sock, id) })
}

// Clients returns the number of clients at an endpoint.
func (e *Engine) Clients(at Endpoint) int { return int(e.clients[at].Load()) }

// Drain closes each client once it has its pending replies and no state on a server.
//
// Rule: P-7.
func (e *Engine) Drain() {
	e.broadcast(func(w *worker) {
		w.eachSession(func(s *session) {
			s.draining = true
			w.wake(s)
		})
	})
}

// FinishWrites sends no further write, and ends the blocking pops. It returns the number of replies
// that are pending or partly sent. To close those clients could lose an element that was just popped.
//
// Rule: P-7.
func (e *Engine) FinishWrites() int {
	var inflight atomic.Int64
	e.broadcastAndWait(func(w *worker) {
		w.finishing = true
		for _, c := range slices.Clone(w.conns) {
			c.unblock()
		}
		inflight.Add(int64(w.inflightWrites))
		w.eachSession(func(s *session) {
			if s.sock.Unsent() > 0 && !s.subscribed() {
				inflight.Add(1)
			}
		})
	})
	return int(inflight.Load())
}

// Close closes all connections and waits for the workers to stop.
func (e *Engine) Close() {
	e.broadcast(func(w *worker) { w.stopping = true })
	e.running.Wait()
}

func (e *Engine) nextWorker() *worker { return e.workers[e.turn.Add(1)%uint32(len(e.workers))] }

func (e *Engine) broadcast(task func(*worker)) {
	for _, w := range e.workers {
		w.post(task)
	}
}

// broadcastAndWait returns when each worker has run task or has stopped.
func (e *Engine) broadcastAndWait(task func(*worker)) {
	for _, w := range e.workers {
		done := make(chan struct{})
		w.post(func(w *worker) {
			task(w)
			close(done)
		})
		if !e.started {
			w.runRound(time.Time{})
		}
		select {
		case <-done:
		case <-w.stopped:
		}
	}
}

// report combines the workers' progress. The lock keeps the calls of Applied in order.
func (e *Engine) report(worker int, progress guard.Applied) {
	if e.options.Applied == nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.applied[worker] = progress
	for _, other := range e.applied {
		progress.Round = min(progress.Round, other.Round)
		progress.Drained = progress.Drained && other.Drained
	}
	e.options.Applied(progress)
}
