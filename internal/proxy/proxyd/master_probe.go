package proxyd

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"gosentinel/internal/proxy/engine"
)

const (
	masterProbePeriod = 15 * time.Second
	// masterProbeRetry is the delay of a process's first probe, and the period after a failure.
	masterProbeRetry = time.Second
	// masterProbeTimeout applies once the master's host has accepted the connection. An abandoned TLS
	// handshake still costs the master its work, so a fleet's retries would keep a slow master overloaded.
	masterProbeTimeout = engine.SlowServerTimeout
	// masterProbeFailures is how many probes in a row must fail before the error is reported.
	masterProbeFailures = 3
	maxMasterErrorBytes = 200
)

// afterFailover returns when to test a new master first. Each test costs it a TLS handshake, so
// the proxies let their clients go first, and then spread their tests over the rest of a period.
func afterFailover(now time.Time) time.Time {
	const least = masterProbePeriod / 3
	return now.Add(least + rand.N(masterProbePeriod-least))
}

// masterProbe tests whether the proxy can reach the master, also while no client is connected. The
// Sentinels cannot see that: the proxy has its own network path, TLS settings and address map.
// The zero value is ready to use.
//
// Rule: O-132.
type masterProbe struct {
	master   string // the name for which the results hold
	dueAt    time.Time
	running  chan error // has room for one; nil while no probe is running
	passed   bool       // one has succeeded for this master
	failures int
	problem  string // the error to report; "" = none
}

// advance takes the result of the last probe, and starts the next one when that is due. It reports
// whether the Sentinels should be sent the problem, or its end.
func (p *masterProbe) advance(now time.Time, master string, probe func() error) (announce bool) {
	if master != p.master {
		announce = p.problem != ""
		dueAt := now.Add(masterProbeRetry)
		if p.master != "" {
			dueAt = afterFailover(now)
		}
		*p = masterProbe{master: master, dueAt: dueAt}
		return announce
	}
	select {
	case err := <-p.running:
		announce = p.problem != ""
		p.record(now, err)
		return announce || p.problem != ""
	default:
	}
	if p.running == nil && master != "" && !now.Before(p.dueAt) {
		result := make(chan error, 1)
		p.running = result
		go func() { result <- probe() }()
	}
	return false
}

func (p *masterProbe) record(now time.Time, err error) {
	if err == nil {
		*p = masterProbe{master: p.master, dueAt: now.Add(masterProbePeriod), passed: true}
		return
	}
	p.running = nil
	p.dueAt = now.Add(masterProbeRetry)
	p.failures++
	if p.failures >= masterProbeFailures {
		text := err.Error()
		p.problem = text[:min(len(text), maxMasterErrorBytes)]
	}
}

// hurry starts the first probe of a new master now, if clients cannot connect to it. Such a master has no load to fear.
func (p *masterProbe) hurry(unreachable string) {
	if p.master == unreachable && p.isUndecided() && p.failures == 0 {
		p.dueAt = time.Time{}
	}
}

// isUndecided reports whether a new master has neither passed a probe nor been reported.
func (p *masterProbe) isUndecided() bool { return p.master != "" && !p.passed && p.problem == "" }

// probeMaster advances the probe.
func (l *loop) probeMaster(ctx context.Context) {
	master := l.master
	readiness := monitor{tracking: &l.tracking}
	probe := func() error { return readiness.checkServers(ctx, []engine.Node{master}, masterProbeTimeout) }
	if l.probe.advance(time.Now(), master.Name, probe) {
		l.announce()
	}
}

// probeMasters advances a probe for each master of a cluster. The connections that poll the nodes
// stay open, so they do not show that a master refuses new ones.
func (l *shards) probeMasters(ctx context.Context, unreachable string) {
	readiness, now := monitor{tracking: &l.tracking}, time.Now()
	previous := l.probes
	l.probes = map[string]*masterProbe{}
	for _, n := range l.published {
		if n.Standby {
			continue
		}
		first := &masterProbe{}
		if len(previous) > 0 {
			first = &masterProbe{master: n.Name, dueAt: afterFailover(now)}
		}
		l.probes[n.Name] = cmp.Or(previous[n.Name], first)
		l.probes[n.Name].hurry(unreachable)
		l.probes[n.Name].advance(now, n.Name, func() error { return readiness.checkServers(ctx, []engine.Node{n}, masterProbeTimeout) })
	}
}

func (l *shards) hasUndecidedProbe() bool {
	return slices.ContainsFunc(l.published, func(n engine.Node) bool { return l.probes[n.Name] != nil && l.probes[n.Name].isUndecided() })
}

// failedProbe returns the probe of the first master that has a problem, or the zero value.
func (l *shards) failedProbe() masterProbe {
	for _, n := range l.published {
		if p := l.probes[n.Name]; p != nil && p.problem != "" {
			return *p
		}
	}
	return masterProbe{}
}

// announcedIn adds the problem, if there is one, to the proxy's announcement.
func (p *masterProbe) announcedIn(clientName string) string {
	if p.problem == "" {
		return clientName
	}
	return clientName + announcedField("master-error", p.problem)
}

// statusFields returns the field of STATUS that has the problem, if there is one.
func (p *masterProbe) statusFields() [][2]string {
	if p.problem == "" {
		return nil
	}
	return [][2]string{{"master-error", p.problem}}
}
