package proxyd

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/sys/httpserve"
	"gosentinel/internal/wire/reply"
)

const (
	stallTimeout = 2 * time.Second // after which an event loop that does not respond counts as stalled
	// With a dead master, the lease check and the server check together fit into the default timeout of a Kubernetes probe.
	leaseCheckTimeout  = 400 * time.Millisecond
	serverCheckTimeout = 500 * time.Millisecond // for each step, because a distant master needs several round trips
	maxCheckedServers  = 3
	httpGrace          = time.Second // for requests in progress when the process exits

	httpSuffix = ", http" // marks the HTTP listener's name
)

// monitor serves /metrics, /livez and /readyz. Its socket is one of the server's listeners, so
// reloads and hot restarts treat it like the others.
//
// Rule: P-114.
type monitor struct {
	tracking *tracking
	leases   bool // the proxy serves a master that Sentinels monitor
	stopping atomic.Bool
	wasReady atomic.Bool // every check has passed once
	// sampling is held while a goroutine waits for the engine, so that a stalled worker ties up only one.
	sampling chan struct{}
	queue    connQueue
	server   *httpserve.Minimal
}

func newMonitor(t *tracking, leases bool) *monitor {
	m := &monitor{tracking: t, leases: leases, sampling: make(chan struct{}, 1), queue: newConnQueue()}
	routes := http.NewServeMux()
	routes.Handle("GET /metrics", metricsHandler(m))
	routes.HandleFunc("GET /livez", m.livez)
	routes.HandleFunc("GET /readyz", m.readyz)
	m.server = httpserve.ServeMinimal(m.queue, routes, t.log)
	return m
}

// accept takes ownership of a client's socket.
func (m *monitor) accept(fd int) {
	conn, err := connOf(fd)
	if err != nil {
		return
	}
	select {
	case m.queue.conns <- conn:
	case <-m.queue.closed:
		conn.Close()
	}
}

var errStalled = errors.New("an event loop of the proxy has not responded for " + stallTimeout.String())

// sample queries the tracker and each of the engine's workers.
func (m *monitor) sample(ctx context.Context) (snapshot, engine.Stats, error) {
	ctx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	result := make(chan engine.Stats, 1)
	select {
	case m.sampling <- struct{}{}:
		go func() {
			result <- m.tracking.engine.Stats()
			<-m.sampling
		}()
	case <-ctx.Done():
	}
	select {
	case stats := <-result:
		if state, err := m.tracking.snapshot(ctx, false); err == nil {
			return state, stats, nil
		}
	case <-ctx.Done():
	}
	return snapshot{}, engine.Stats{}, errStalled
}

func check(name string, err error) httpserve.Check {
	if err != nil {
		return httpserve.Check{Name: name, Problem: err.Error()}
	}
	return httpserve.Check{Name: name}
}

func (m *monitor) livez(w http.ResponseWriter, r *http.Request) {
	_, _, err := m.sample(r.Context())
	httpserve.Probe(w, r, check("loop", err))
}

func (m *monitor) readyz(w http.ResponseWriter, r *http.Request) {
	ctx := r.Context()
	state, _, err := m.sample(ctx)
	if state.isolated != nil && !slices.Contains(r.URL.Query()["exclude"], "isolation") {
		httpserve.Probe(w, r, check("isolation", state.isolated))
		return
	}
	if r.URL.Query().Has("once") && m.wasReady.Load() {
		httpserve.Probe(w, r, check("loop", err))
		return
	}
	checks := []httpserve.Check{check("loop", err), {Name: "stopping"}}
	if m.stopping.Load() {
		checks[1].Problem = "the proxy is shutting down"
	}
	// These checks cause traffic, so they are skipped and not only hidden.
	excluded := r.URL.Query()["exclude"]
	var confirmed chan error // this check runs concurrently, so that it adds nothing to the probe's time
	if n := state.syncNode(); n != nil && !slices.Contains(excluded, "sync") {
		confirmed = make(chan error, 1)
		go func() { confirmed <- m.checkSync(ctx, n) }()
	}
	if !slices.Contains(excluded, "server") {
		checks = append(checks, check("server", m.checkServers(ctx, state.nodes, serverCheckTimeout)))
	}
	if m.leases && !slices.Contains(excluded, "lease") {
		checks = append(checks, check("lease", m.checkLease(ctx)))
	}
	if confirmed != nil {
		checks = append(checks, check("sync", <-confirmed))
	}
	if !m.leases {
		checks = append(checks, check("cluster", checkCluster(state)))
	}
	hasProblem := slices.ContainsFunc(checks, func(c httpserve.Check) bool { return c.Problem != "" })
	if !hasProblem && len(excluded) == 0 {
		m.wasReady.Store(true)
	}
	httpserve.Probe(w, r, checks...)
}

// checkLease requests a lease as a write would, because an idle proxy has none.
func (m *monitor) checkLease(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaseCheckTimeout)
	defer cancel()
	for {
		state, err := m.tracking.snapshot(ctx, true)
		if err != nil {
			return errors.New("the Sentinels have not granted a write lease; a failover is in progress, or too few of them are reachable")
		}
		if state.lease > 0 {
			return nil
		}
		select {
		case <-time.After(minAskGap):
		case <-ctx.Done():
		}
	}
}

func checkCluster(state snapshot) error {
	switch {
	case state.unassigned > 0:
		return errors.New("slots without a master: " + strconv.Itoa(state.unassigned))
	case !slices.ContainsFunc(state.nodes, func(n engine.Node) bool { return !n.Standby && n.Writes == engine.WritesAllowed }):
		return errors.New("no master accepts writes; a failover is in progress, or too few masters are reachable")
	}
	return nil
}

// checkServers succeeds if a master responds. It tries only a few masters of a cluster, concurrently.
func (m *monitor) checkServers(ctx context.Context, nodes []engine.Node, timeout time.Duration) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, started := make(chan error, maxCheckedServers), 0
	err := errors.New("no master is known")
	if len(nodes) > 1 {
		err = errors.New("no master was checked, because none accepts writes")
	}
	for _, n := range nodes {
		switch {
		case n.Standby || started == maxCheckedServers || n.Writes != engine.WritesAllowed && len(nodes) > 1:
		case !n.Addr.IsValid():
			err = errors.New("the address of master " + n.Name + " is not resolved")
		default:
			started++
			go func() { results <- m.ping(ctx, &n, timeout) }()
		}
	}
	for range started {
		if err = <-results; err == nil {
			break
		}
	}
	return err
}

// ping accepts an authentication error as a response: the proxy has no credentials of its own for a master.
func (m *monitor) ping(ctx context.Context, n *engine.Node, timeout time.Duration) error {
	keys := m.tracking.keys
	conn, err := keys.dial(ctx, n.Addr.String(), keys.now.Load().master, timeout)
	if err == nil {
		defer conn.Close()
		c := &asker{conn: conn, patience: timeout}
		if _, err = c.do("PING"); err == nil && len(n.RunIDs) > 0 {
			info, _ := c.do("INFO", "server") // like the engine, skip the check if the ACL denies it
			if id := reply.InfoFields(info.Str)["run_id"]; id != "" && !slices.Contains(n.RunIDs, id) {
				err = errors.New("its address reaches a server with another run ID")
			}
		}
	}
	if err == nil || strings.HasPrefix(err.Error(), "NOAUTH") || strings.HasPrefix(err.Error(), "NOPERM") {
		return nil
	}
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		// Which of the two a client gets is a matter of timing. With TLS, a server at maxclients sends no error.
		return errors.New("master " + n.Name + " is unavailable: it closes new connections")
	}
	return errors.New("master " + n.Name + " is unavailable: " + err.Error())
}

// connQueue is a net.Listener for connections that have been accepted elsewhere.
type connQueue struct {
	conns  chan net.Conn
	closed chan struct{}
	close  func()
}

func newConnQueue() connQueue {
	closed := make(chan struct{})
	return connQueue{make(chan net.Conn), closed, sync.OnceFunc(func() { close(closed) })}
}

func (q connQueue) Accept() (net.Conn, error) {
	select {
	case conn := <-q.conns:
		return conn, nil
	case <-q.closed:
		return nil, net.ErrClosed
	}
}

func (q connQueue) Close() error {
	q.close()
	return nil
}

func (connQueue) Addr() net.Addr { return &net.TCPAddr{} }
