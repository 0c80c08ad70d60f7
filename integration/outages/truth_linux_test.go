package outages

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
)

// fault is an injected fault and the truth about it.
type fault struct {
	name string
	// only names the one kind of group that can have it, and inCI the kind on which it runs without -long.
	only, inCI string
	// inject returns the faulty hosts. None of them is the host whose views are open, unless the master is there.
	inject func(g *faultyGroup) []*faultyHost
	code   string // of the cause
	says   string // a part of the cause in doctor's words too
	// step is a part of the printed step. The test follows "Start" and "free space" itself, and runs this if it is a command.
	step   string
	repair func(g *faultyGroup, h *faultyHost) // for a step that is neither
}

const selfManaged, fromInit = "self-managed", "init"

func faults() []fault {
	on := func(choose func(*faultyGroup) []*faultyHost, do func(*faultyHost)) func(*faultyGroup) []*faultyHost {
		return func(g *faultyGroup) []*faultyHost {
			hosts := choose(g)
			for _, h := range hosts {
				do(h)
			}
			return hosts
		}
	}
	master, replica, replicas := (*faultyGroup).masterHost, (*faultyGroup).oneReplica, (*faultyGroup).bothReplicas
	killServer, killSentinel, killHost := func(h *faultyHost) { h.killServer() }, (*faultyHost).killSentinel, (*faultyHost).kill
	return []fault{
		{name: "dead replica", inject: on(replica, killServer), code: "replica-down", says: "is down", step: "Start it"},
		{name: "dead Sentinel", inject: on(replica, killSentinel), code: "peer-down", says: "is down", step: "Start it"},
		{name: "dead host", inCI: fromInit, inject: on(replica, killHost), code: "peer-down", says: "are down", step: "Start them"},
		{name: "dead master", inject: on(master, killServer), code: "replica-down", says: "is down", step: "Start it"},
		{name: "no replica", inject: on(replicas, killServer), code: "replica-down", says: "is down", step: "Start it"},
		{name: "no majority", inCI: fromInit, inject: on(replicas, killSentinel), code: "peer-down", says: "is down", step: "Start it"},
		{name: "dead master in maintenance", only: selfManaged, inCI: selfManaged, inject: (*faultyGroup).killMasterInMaintenance, code: "master-down", says: "is down", step: "Start it"},
		{name: "out of memory", inject: on(master, func(h *faultyHost) { h.admin("CONFIG", "SET", "maxmemory", "1") }),
			code: "out-of-memory", says: "maxmemory", step: "raise maxmemory",
			repair: func(_ *faultyGroup, h *faultyHost) { h.admin("CONFIG", "SET", "maxmemory", "1gb") }},
		{name: "too few replicas for min-replicas-to-write", only: selfManaged, inject: (*faultyGroup).loseNeededReplica, code: "replica-down", says: "is down", step: "Start it"},
		{name: "wrong password", only: selfManaged, inject: on(replica, (*faultyHost).changePassword), code: "replica-down", says: "auth", step: "auth-pass",
			repair: func(_ *faultyGroup, h *faultyHost) { h.resetPassword() }},
		{name: "unwritable snapshot", only: selfManaged, inject: on(replica, (*faultyHost).blockSnapshot), code: "persistence", says: "snapshot", step: "read the server's log",
			repair: func(_ *faultyGroup, h *faultyHost) {
				require.NoError(h.t, os.Remove(filepath.Join(h.dataDir, "dump.rdb")))
				h.admin("SAVE")
			}},
		{name: "empty restart", only: selfManaged, inCI: selfManaged, inject: (*faultyGroup).restartEmpty, code: "lost-writes", says: "may have lost writes", step: "`gosentinel ack"},
		{name: "full disk", only: fromInit, inCI: fromInit, inject: on(replica, (*faultyHost).fillDisk), code: "disk-full", says: "full disk", step: "free space"},
		{name: "full disk of the master", only: fromInit, inject: on(master, (*faultyHost).fillDisk), code: "disk-full", says: "full disk", step: "free space"},
		{name: "partition", only: fromInit, inject: (*faultyGroup).isolateReplica, code: "peer-down", says: "", step: "repair the network",
			repair: func(g *faultyGroup, _ *faultyHost) { require.NoError(g.t, g.machines.Network.Heal()) }},
		{name: "removed host", only: selfManaged, inCI: selfManaged, inject: on(replica, killHost), code: "peer-down", says: "are down", step: "`gosentinel forget"},
	}
}

// Rule: O-142, D-17.
func TestViewsTellTheTruth(t *testing.T) {
	t.Parallel()
	for kind, start := range map[string]func(*testing.T) *faultyGroup{selfManaged: startSelfManaged, fromInit: startFromInit} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			netns.Needs(t)
			fixture.NeedsRedis(t)
			g := start(t)
			g.awaitTruth(fault{}, nil)
			for _, f := range faults() {
				if (f.only != "" && f.only != kind) || (!*long && f.inCI != kind) {
					continue
				}
				t.Log(f.name)
				hosts := f.inject(g)
				status := g.awaitTruth(f, hosts)
				g.follow(f, hosts, status)
				if g.afterRepair != nil {
					fixture.Until(t, site.Patience, g.write)
					g.afterRepair()
					g.afterRepair = nil
				}
				g.awaitTruth(fault{}, nil)
			}
		})
	}
}

// shown is what one view says: a text for each problem, and whether writes have stopped.
type shown struct {
	problems    []string
	saysStopped bool
	whole       string
}

var problemLine = regexp.MustCompile(`(?m)^[x!] \S+: .*\]$`)

func (g *faultyGroup) commandView(args ...string) func() (shown, error) {
	return func() (shown, error) {
		exit, out := g.run(args...)
		s := shown{problemLine.FindAllString(out, -1), strings.Contains(out, "writes have stopped"), out}
		if args[0] == "status" && (exit == 0) != (s.problems == nil) {
			return s, fmt.Errorf("it exits with %d", exit)
		}
		if s.saysStopped && !regexp.MustCompile(`^(Checking again.*\n)?x \S+: writes have stopped`).MatchString(out) {
			return s, errors.New("it does not say first that writes have stopped")
		}
		return s, nil
	}
}

func (g *faultyGroup) dashboardView() (s shown, err error) {
	const script = `[document.querySelector('.verdict')?.innerText ?? '', ...[...document.querySelectorAll('.problem')].map(p => p.querySelector('p').innerText)]`
	texts, err := chromedp.Run(g.browser, chromedp.Evaluate[[]string](script))
	if err != nil || texts[0] == "" {
		return s, errors.Join(err, errors.New("it has not loaded"))
	}
	return shown{texts[1:], strings.Contains(texts[0], "Writes have stopped"), texts[0]}, nil
}

func (g *faultyGroup) metricsView() (s shown, err error) {
	const withMajority = `gosentinel_master_sentinels_usable >= gosentinel_master_sentinels_needed`
	causes, err1 := g.labels(`max by (code, host) (gosentinel_diagnosis and on (instance) (`+withMajority+`)
		or gosentinel_diagnosis unless on (job) (`+withMajority+`))`, "code", "host")
	stopped, err2 := g.labels(`min by (job) (gosentinel_master_writes_stopped) == 1`, "job")
	alerts, err3 := g.labels(`ALERTS{`+relevantAlerts+`,alertname!~"FailoverFailed|Flapping"}`, "alertname")
	s = shown{causes, stopped != nil, fmt.Sprint(causes, alerts)}
	if len(alerts) > 2 || (alerts == nil) != (causes == nil) {
		return s, errors.New("a fault must raise one or two alerts, and a healthy group none")
	}
	return s, errors.Join(err1, err2, err3)
}

// awaitTruth waits until every view agrees with the fault and with the workload, and returns the output of status.
func (g *faultyGroup) awaitTruth(f fault, hosts []*faultyHost) (status string) {
	g.t.Helper()
	// These checks advise on the design of a group, and the files that a journal has lost on a full disk do not return.
	skipped := "unfenced,empty-restart,open-sentinel,down-after,tilt,backlog,server-drift,journal" + g.designChecks
	for _, view := range []struct {
		name, cause string
		read        func() (shown, error)
	}{
		{"status", f.code, g.commandView("status")}, {"explain", f.code, g.commandView("explain", site.Name)},
		{"dashboard", f.code, g.dashboardView}, {"metrics", f.code, g.metricsView},
		{"doctor", f.says, g.commandView("doctor", "--skip", skipped)},
	} {
		fixture.Until(g.t, site.Patience, func() error {
			s, err := view.read()
			err = errors.Join(err, judge(s, view.cause, hosts, g.write() == nil))
			if err != nil {
				time.Sleep(500 * time.Millisecond) // most views start a process
				return fmt.Errorf("%s, %q: %w\n%s", view.name, f.name, err, s.whole)
			}
			if view.name == "status" {
				status = s.whole
			}
			if hosts != nil {
				g.t.Logf("%s:\n%s", view.name, s.whole)
			}
			return nil
		})
	}
	g.saveScreenshot(f.name)
	return status
}

func judge(s shown, cause string, hosts []*faultyHost, canWrite bool) error {
	if s.saysStopped == canWrite {
		return fmt.Errorf("it says that writes have stopped: %v; the workload can write: %v", s.saysStopped, canWrite)
	}
	if len(s.problems) != len(hosts) {
		return fmt.Errorf("it shows %d problems for %d faulty hosts", len(s.problems), len(hosts))
	}
	for _, h := range hosts {
		namesBoth := func(text string) bool { return strings.Contains(text, h.ip) && strings.Contains(text, cause) }
		if !slices.ContainsFunc(s.problems, namesBoth) {
			return fmt.Errorf("no problem names %q and %s", cause, h.ip)
		}
	}
	return nil
}

// follow carries out the step that status has printed, on the hosts that the step names.
func (g *faultyGroup) follow(f fault, hosts []*faultyHost, status string) {
	require.Contains(g.t, status, f.step)
	switch {
	case f.repair != nil:
		f.repair(g, hosts[0])
	case strings.HasPrefix(f.step, "`"):
		commands := regexp.MustCompile("`gosentinel ([^`]*)`").FindAllStringSubmatch(status, -1)
		for _, command := range commands {
			// The command asks for the administrator's password, which the test gives in the environment.
			fixture.Until(g.t, site.Patience, func() error { return g.runPrinted(strings.Replace(command[1], " --askpass", "", 1)) })
		}
		g.await(verdict{}, g.checkStatus)
		hosts[0].start() // Prometheus still scrapes a removed host, and the next fault needs it
	default:
		for _, named := range regexp.MustCompile(`(?:Start (?:it|them) on|On) host ([\d.]*\d)`).FindAllStringSubmatch(status, -1) {
			h := g.hosts[slices.IndexFunc(g.hosts, func(h *faultyHost) bool { return h.ip == named[1] })]
			if f.step == "free space" {
				h.disk.Free()
			}
			h.start()
		}
	}
	if f.step != "free space" {
		return
	}
	// A server whose file was damaged sets it aside and exits, and its service manager starts it again.
	g.await(verdict{}, func(healthy verdict) error {
		hosts[0].start()
		return g.checkStatus(healthy)
	})
}
