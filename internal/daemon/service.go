package daemon

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"gosentinel/internal/daemon/history"
	"gosentinel/internal/daemon/listener"
	"gosentinel/internal/daemon/logging"
	"gosentinel/internal/daemon/process"
	"gosentinel/internal/daemon/trace"
	"gosentinel/internal/sys/secretfile"
	"gosentinel/internal/sys/strerror"
	"gosentinel/sentinel"
)

// closeTime bounds how long the end waits for clients that do not read.
const closeTime = 500 * time.Millisecond

// service is a fully assembled Sentinel: its event loop, listeners and child processes.
type service struct {
	*startup
	node      *node
	server    *listener.Server
	endpoints []endpoint

	recorder *trace.Recorder // nil: nothing is recorded
	history  *history.Store
	reports  *historyFeed
	members  *membersFile // nil with a state file
	doors    *httpDoors   // nil: there is no HTTP
	events   *eventFeed   // nil without HTTP
	started  atomic.Bool

	// secretsMu guards secrets, and is held during a reload, so that no older password overtakes a newer one.
	secretsMu sync.Mutex
	secrets   []*secretfile.Watcher

	ctx  context.Context // done when the process is to end
	stop context.CancelFunc
	kept sync.WaitGroup // the proxies
}

// run turns the loop until a signal or SHUTDOWN ends it, and gives the exit
// status.
func (p *service) run() int {
	defer p.stop()
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGUSR1, syscall.SIGUSR2)
	go p.heed(signals)

	go p.watchWritable()
	if p.tls != nil {
		go p.tls.watch(p.ctx, p.log)
		go p.reportCertificates()
	}
	for _, f := range p.conf.State.SecretFiles {
		p.secrets = append(p.secrets, secretfile.Watch(f))
	}
	go p.watchSecrets()
	if os.Getenv("GOGC") == "" {
		go process.TuneGC(p.ctx)
	}

	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- p.node.run(p.ctx, func() { p.begin(); close(ready) }) }()
	select {
	case <-ready:
		p.open()
	case err := <-ended:
		ended <- err
	}
	err := <-ended
	if err != nil {
		p.log.Warn(err.Error())
	}
	p.end()
	if err != nil {
		return 1
	}
	return 0
}

// begin is the end of the start, on the loop.
func (p *service) begin() {
	state, _ := p.node.core.Durable()
	p.openHistory(state.MyID)
	p.members.update(&state)
	p.node.alive = p.manager.Watchdog()
	p.started.Store(true)
}

// open tells the world that the Sentinel works, and lets clients in.
func (p *service) open() {
	p.manager.Ready()
	process.WarnMaxMemory(p.set.MaxMemory, p.log)
	process.BindToCPUs(p.set.CPUList, p.log)
	process.SetOOMScore(p.set.OOMScoreAdj, p.set.OOMScoreAdjValues[0], p.log)
	for _, d := range p.endpoints {
		accept := p.server.Serve
		if d.index == externalIndex {
			accept = p.server.ServeExternal
		}
		for _, ln := range d.sockets {
			go p.serve(ln, accept)
		}
	}
	if p.doors != nil {
		p.doors.open()
	}
	p.kept.Go(func() { p.proxies.Run(p.ctx, p.log) })
	p.proxies.WatchService(p.ctx, func(in sentinel.ProxyService) { p.node.inbox.put(item{input: in}) })
}

// serve lets clients in through one socket until the end.
func (p *service) serve(ln net.Listener, accept func(net.Listener) error) {
	if err := accept(ln); err != nil {
		p.log.Warn("Stopped accepting clients on " + ln.Addr().String() + ": " + strerror.Text(err))
	}
}

// end closes everything in order. Nothing is saved.
//
// Rule: B-1105, K-7, C-118, C-127.
func (p *service) end() {
	p.stop() // the proxies end meanwhile
	p.log.Info("User requested shutdown...")
	p.manager.Stopping()
	if p.set.Daemonize || p.set.PidFile != "" {
		p.log.Info("Removing the pid file.")
		if p.removePid {
			_ = os.Remove(p.set.PidFile)
		}
	}
	p.doors.close()
	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	_ = p.server.Close(ctx)
	closeEndpoints(p.endpoints)
	if p.set.UnixSocket != "" {
		p.log.Info("Removing the unix socket file.")
		_ = os.Remove(p.set.UnixSocket)
	}
	p.endRecording()
	p.reports.close()
	p.members.close()
	p.kept.Wait()
	p.log.Warn("Sentinel is now ready to exit, bye bye...")
}

// endRecording lets the recorder write what it still has.
func (p *service) endRecording() {
	if p.recorder != nil {
		p.recorder.Close()
	}
}

// heed does what signals ask for.
//
// Rule: K-7, C-116.
func (p *service) heed(signals <-chan os.Signal) {
	stopping := false
	for sig := range signals {
		switch {
		case sig == syscall.SIGUSR1 || sig == syscall.SIGUSR2:
			p.sink.Flush(flushTime)
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		case sig == syscall.SIGINT && stopping:
			p.tell("You insist... exiting now.")
			p.exit(1)
		default:
			stopping = true
			p.tell("Received " + signalName(sig) + " scheduling shutdown...")
			p.drain()
		}
	}
}

// drain ends the process, after a while in which it says that it is about to.
//
// Rule: O-83.
func (p *service) drain() {
	if p.doors != nil {
		p.doors.server.Drain()
	}
	time.AfterFunc(p.conf.State.Drain, p.stop)
}

func signalName(sig os.Signal) string {
	if sig == syscall.SIGINT {
		return "SIGINT"
	}
	return "SIGTERM"
}

// tell logs what a signal does, in a form of its own.
//
// Rule: C-116.
func (p *service) tell(what string) {
	if !p.sink.Enabled(logging.LevelWarning) || p.set.LogFile == "" && p.set.Daemonize {
		return
	}
	p.sink.Raw(fmt.Sprintf("%d:signal-handler (%d) %s", os.Getpid(), time.Now().Unix(), what))
}

// exit ends the process at once: the pid file and the Unix socket stay.
func (p *service) exit(status int) {
	p.endRecording()
	p.sink.Flush(flushTime)
	os.Exit(status)
}
