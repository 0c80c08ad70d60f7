package proxyd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"math"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/guard"
	"gosentinel/internal/sys/filewatch"
)

// firstHold is how long requests wait before it is known how long a failover takes.
const firstHold = holdMost

// ownFiles are descriptors that are no client's and no backend's.
const ownFiles = 64 + sentinelsMost

// Run serves until ctx ends, and then until all clients have their pending replies, for at most
// Settings.Drain. Settings from reload replace the current ones, or change nothing if they are
// invalid. If reload is nil, new settings come only from Settings.Parent. An error says why the proxy
// cannot start.
//
// Who serves already and has the same control socket hands all over to this process, and ends.
//
// Rule: P-7, P-8, P-112.
func Run(ctx context.Context, set Settings, reload <-chan Settings, log *slog.Logger) error {
	// While no processor is free the runtime's monitor looks after blocked threads every 20 µs (ADR 0007).
	runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0), 2*set.Threads))
	asking, stop := context.WithCancel(context.Background())
	defer stop()
	from, err := findFormer(&set)
	if err != nil {
		return err
	}
	s, err := newServer(asking, &set, from, log)
	if err != nil {
		from.close()
		return err
	}
	defer s.close()
	if set.Parent != nil {
		next := make(chan Settings)
		reload = next
		go func() {
			s.answerParent(asking, set.Parent, next)
			set.ParentGone()
		}()
	}
	done := make(chan struct{})
	go func() {
		s.tracker.run(asking)
		close(done)
	}()
	go s.tracking.exposure.run(asking, s.tracking)
	go s.tracking.watchLogins(asking)
	if !s.child { // a Sentinel watches its own proxies
		go s.monitor.notifyWatchdog(asking)
	}
	defer func() {
		stop()
		<-done
	}()
	arrived := make(chan struct{})
	if err := from.follow(ctx, s, arrived); err != nil {
		from.close()
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	s.doors.open()
	s.notifyReady()
	if !s.serve(ctx, asking, reload, arrived) {
		s.drain()
	}
	s.finishWrites()
	s.doors.close()
	s.monitor.server.Close(httpGrace) // while the tracker still responds
	return nil
}

// serve lets clients in until ctx ends, or another process has taken them over, which it reports.
// arrived is closed when those of the former process are here: till then none can take over.
func (s *server) serve(ctx, asking context.Context, reload <-chan Settings, arrived <-chan struct{}) bool {
	var successors chan successor
	var files watchedFiles
	var verdict isolationVerdict
	var poll, again <-chan time.Time
	if !s.child { // a Sentinel watches the files of its children
		files.follow(&s.set)
		poll = time.Tick(filewatch.Interval)
	}
	for ctx.Err() == nil {
		s.tracking.exposure.listener.Store(s.remoteListener(&s.set))
		retry := s.applyVerdict(verdict)
		if again == nil && (s.missing || retry) { // a new timer would lose to each poll
			again = time.After(doorAgain)
		}
		select {
		case <-again:
			again = nil
			if doors, err := s.find(asking, &s.set, nil, s.hasSystemd()); err == nil {
				s.doors = doors
				s.doors.open()
			}
		case <-s.tracking.exposure.changed:
			s.updateTracker(asking)
		case verdict = <-s.tracking.verdicts:
		case <-arrived:
			arrived, successors = nil, s.successors
		case to := <-successors:
			s.applyVerdict(isolationVerdict{}) // the new process expects sockets that listen
			if s.handOver(ctx, to) {
				return true
			}
		case next := <-reload:
			nextFiles := files
			nextFiles.follow(&next)
			if s.tryReload(asking, next) {
				files = nextFiles
			}
		case <-poll:
			if next, changed := files.poll(s.set, s.log); changed {
				s.tryReload(asking, next)
			}
		case <-ctx.Done():
		}
	}
	return false
}

// tryReload applies next, logs the outcome and reports whether it succeeded.
func (s *server) tryReload(ctx context.Context, next Settings) bool {
	if err := s.reload(ctx, next); err != nil {
		s.log.Warn("configuration reload failed; keeping the current settings", "error", err)
		return false
	}
	s.log.Info("configuration reloaded")
	return true
}

// drain closes each client as soon as it has no pending reply, and waits for that until the drain time
// has passed.
func (s *server) drain() {
	s.monitor.stopping.Store(true)
	for name, d := range s.doors { // any order
		if !strings.HasSuffix(name, httpSuffix) { // probes and scrapes continue until the process exits
			d.close()
		}
	}
	s.engine.Drain()
	for end := time.Now().Add(s.set.Drain); s.clients() > 0 && time.Now().Before(end); {
		<-time.After(10 * time.Millisecond)
	}
}

// FinishTimeout is how long a stopping proxy waits for the writes that are in flight after `drain`.
// It covers an election, which the restart of the server on the same host causes in synchronous mode.
const FinishTimeout = 2 * time.Second

// finishWrites lets the remaining clients receive the replies to their writes.
//
// Rule: P-7.
func (s *server) finishWrites() {
	for end := time.Now().Add(FinishTimeout); s.clients() > 0; time.Sleep(10 * time.Millisecond) {
		inflight := s.engine.FinishWrites()
		if inflight == 0 {
			return
		}
		if time.Now().After(end) {
			s.log.Warn("stopping before all replies were sent; their clients cannot know the outcome", "replies", inflight)
			return
		}
	}
}

// server is all that serves one address.
type server struct {
	set        Settings
	log        *slog.Logger
	keys       *keys
	engine     *engine.Engine
	tracker    tracker
	tracking   *tracking // the tracker's
	monitor    *monitor
	readOnly   bool // the process started with a read-only endpoint
	doors      doors
	successors chan successor

	// A Sentinel's child inherits the sockets of `listen`. Another listener that cannot be opened does
	// not delay those, and is retried.
	child   bool
	missing bool // there is such a door
	// listenError says why a listener for clients is not open. It points to nil if all are.
	listenError atomic.Pointer[error]
	told        map[string]string // what was said of each
}

// newServer creates everything that serves clients, but accepts none yet. After an error it leaves
// nothing open. It takes the listeners that it needs from the old process, unless from is nil.
func newServer(ctx context.Context, set *Settings, from *former, log *slog.Logger) (*server, error) {
	set.Clients = fitting(set.Clients, log)
	configs, err := newConfigs(&set.TLS)
	if err != nil {
		return nil, err
	}
	s := &server{set: *set, log: log, keys: &keys{id: rand.Text()[:8], networkAddresses: networkAddresses}, doors: doors{}, successors: make(chan successor), child: set.Parent != nil, told: map[string]string{}}
	s.keys.names.protect(configs, set)
	s.keys.now.Store(configs)
	s.keys.login.Store(set.serverLogin())
	s.keys.report.setOwn(set)
	if set.BorrowedCertificate {
		s.keys.gate = newCertificateGate(set, s.keys, log)
	}
	configs.logWarnings(log)
	err = s.startEngine(set)
	if err == nil {
		s.monitor = newMonitor(s.tracking, !set.Sharded())
		s.doors, err = s.find(ctx, set, from.listeners(), from == nil && s.hasSystemd())
		set.clientName = s.clientName(set)
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// startEngine creates the engine and the tracker for the configured mode.
//
// Rule: P-70, P-77.
func (s *server) startEngine(set *Settings) (err error) {
	o := engine.Options{
		Name: set.Master, Workers: set.Threads, Sharded: set.Sharded() && set.Shard == "", SplitMSet: set.SplitMSet,
		ManagedBy: set.ManagedBy, Log: s.log, Dial: s.keys.dialMaster,
		IsRemote: s.keys.isRemote, Protection: (&protections{keys: s.keys}).of,
	}
	hold := set.Hold
	s.readOnly = set.hasReadOnlyEndpoint()
	if set.Sharded() {
		l := newShards(set, s.keys, s.log)
		s.tracker, s.tracking, hold = l, &l.tracking, l.hold()
		o.Name, o.Confirm = cmp.Or(set.Shard, "cluster"), l.confirm
	} else {
		l := newLoop(set, s.keys, s.log)
		s.tracker, s.tracking = l, &l.tracking
		o.Applied = func(in guard.Applied) { newest(l.passed, in) }
	}
	if hold < 0 {
		hold = firstHold
	}
	o.Refresh = s.tracking.refresh
	s.engine, err = engine.New(o, s.applyMemoryLimits(), hold)
	s.tracking.engine = s.engine
	return err
}

func (s *server) close() {
	s.doors.close()
	if s.engine != nil {
		s.monitor.server.Close(0)
		s.engine.Close()
	}
}

// reload goes by other settings. What did not change is not disturbed; an error says why
// nothing has changed.
//
// Rule: P-8.
func (s *server) reload(ctx context.Context, next Settings) error {
	if next.Master != s.set.Master || next.Threads != s.set.Threads || next.Control != s.set.Control || next.hasReadOnlyEndpoint() && !s.readOnly {
		return errors.New("changing master, threads or control, or adding the first read-only listener, requires a restart")
	}
	if next.Shard != s.set.Shard || next.Sharded() != s.set.Sharded() || next.SplitMSet != s.set.SplitMSet {
		return errors.New("changing cluster mode, cluster-shard or cross-slot-mset requires a restart")
	}
	if next.ManagedBy != s.set.ManagedBy {
		return errors.New("changing managed-by requires a restart")
	}
	next.Clients = fitting(next.Clients, s.log)
	configs, err := newConfigs(&next.TLS)
	if err != nil {
		return err
	}
	s.keys.names.protect(configs, &next)
	before := s.keys.now.Swap(configs) // who comes to a new door needs them
	doors, err := s.find(ctx, &next, nil, false)
	if err != nil {
		s.keys.now.Store(before)
		return err
	}
	for addr, d := range s.doors { // any order: each for itself
		if doors[addr] == nil {
			d.close()
		}
	}
	configs.logWarnings(s.log)
	s.keys.login.Store(next.serverLogin())
	s.keys.report.setOwn(&next)
	s.doors, s.set = doors, next
	s.doors.open()
	s.engine.SetLimits(s.applyMemoryLimits())
	s.updateTracker(ctx)
	return nil
}

// updateTracker passes the current settings and announcement to the tracker.
func (s *server) updateTracker(ctx context.Context) {
	set := s.set
	set.clientName = s.clientName(&set)
	select {
	case s.tracking.settings <- set:
	case <-ctx.Done():
	}
}

// fitting lowers a number of clients to what the descriptors allow.
func fitting(clients int, log *slog.Logger) int {
	fit := clientsThatFit()
	if clients > fit {
		log.Warn("max-clients reduced to fit the open file limit; raise the limit to allow more clients", "from", clients, "to", fit)
	}
	return min(clients, fit)
}

// clientsThatFit is how many clients can have a descriptor, beside what else needs one: a
// backend for one of two, and the Sentinels.
//
// Rule: P-93.
func clientsThatFit() int {
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) != nil {
		return math.MaxInt
	}
	available := int64(min(files.Cur, math.MaxInt32)) - ownFiles
	return max(1, int(available*2/3))
}
