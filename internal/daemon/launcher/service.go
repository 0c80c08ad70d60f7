package launcher

import (
	"context"
	"net"
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/proxy/proxyd"
	"gosentinel/internal/rules/service"
	"gosentinel/sentinel"
)

const (
	// servicePeriod is long, because each poll wakes an idle proxy's workers.
	servicePeriod = 5 * time.Second
	// failingPeriod lets a finding end soon after the repair.
	failingPeriod = 2 * time.Second
)

// WatchService reports each proxy once, and then when it begins or ceases to fail its clients, until ctx is done.
//
// Rule: O-146.
func (s *Launcher) WatchService(ctx context.Context, report func(sentinel.ProxyService)) {
	for _, k := range s.proxies {
		go k.watchService(ctx, report)
	}
}

func (k *proxy) watchService(ctx context.Context, report func(sentinel.ProxyService)) {
	var monitor service.Monitor
	started, reported := time.Now(), service.Failure{}
	report(sentinel.ProxyService{ID: k.id, Name: k.routesTo(), Port: k.port()})
	for period := servicePeriod; wait(ctx, period); {
		sample := k.sample()
		failure := monitor.Observe(time.Since(started), sample)
		if failure != reported {
			reported = failure
			report(sentinel.ProxyService{ID: k.id, Name: k.routesTo(), Port: k.port(),
				Cause: failure.Cause, Step: failure.Step, IsPartial: failure.IsPartial, IsLocal: failure.IsLocal, Server: failure.Server})
		}
		period = servicePeriod
		if monitor.IsFailing() {
			period = failingPeriod
		}
	}
}

func (k *proxy) sample() service.Sample {
	child := k.child.Load()
	if child != nil {
		sample, hasReplied := proxyd.AskService(child)
		if hasReplied {
			k.mute.Store(nil)
			return sample
		}
		k.mute.Store(child)
	}
	// One text covers all of these, because a process that keeps failing at startup alternates between them.
	return service.Sample{Failure: service.Failure{Cause: "its process cannot listen, keeps exiting or does not respond", IsLocal: true}}
}

// routesTo is the name of the proxy's master or cluster.
func (k *proxy) routesTo() string {
	if name := k.clusterName(); name != "" {
		return name
	}
	return k.set.Leads()
}

// port is that of the proxy's first TCP endpoint for writes, or 0.
func (k *proxy) port() int {
	for _, address := range slices.Concat(k.listen, k.set.TLS.Listen) {
		_, text, _ := net.SplitHostPort(address) // "" for a Unix socket
		port, err := strconv.Atoi(text)
		if err == nil {
			return port
		}
	}
	return 0
}
