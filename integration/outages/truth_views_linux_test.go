package outages

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/chromedp/chromedp"

	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

// viewPatience is how long a view may take to show a fault, and a group to resume writes.
const viewPatience = 45 * time.Second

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

func (g *faultyGroup) metricsView(faults int) (s shown, err error) {
	const withMajority = `gosentinel_master_sentinels_usable >= gosentinel_master_sentinels_needed`
	causes, err1 := g.labels(`max by (code, host) (gosentinel_diagnosis and on (instance) (`+withMajority+`)
		or gosentinel_diagnosis unless on (job) (`+withMajority+`))`, "code", "host")
	stopped, err2 := g.labels(`min by (job, master_name) (gosentinel_master_writes_stopped) == 1`, "job")
	alerts, err3 := g.labels(`ALERTS{`+relevantAlerts+`,alertname!~"FailoverFailed|Flapping"}`, "alertname")
	if causes != nil {
		// This alert states what a fault means for the whole cluster, besides those of its shard.
		alerts = slices.DeleteFunc(alerts, func(name string) bool { return name == "ClusterHostLoss" })
	}
	s = shown{causes, stopped != nil, fmt.Sprint(causes, alerts)}
	if len(alerts) > 2*faults || (alerts == nil) != (causes == nil) {
		return s, errors.New("a fault must raise one or two alerts, and a healthy group none")
	}
	return s, errors.Join(err1, err2, err3)
}

// awaitTruth waits until every view agrees with the faults and with the workload. It reports each view that does not.
func (g *faultyGroup) awaitTruth(name string, present []injected) bool {
	g.t.Helper()
	// These checks advise on the design of a group, and the files that a journal has lost on a full disk do not return.
	skipped := "unfenced,empty-restart,open-sentinel,down-after,tilt,backlog,server-drift,journal" + g.designChecks
	code, words := func(f injected) string { return f.code }, func(f injected) string { return f.says }
	patience, isTrue := viewPatience, true
	if present == nil {
		patience = site.Patience
	}
	for _, view := range []struct {
		name  string
		cause func(injected) string
		read  func() (shown, error)
	}{
		{"status", code, g.commandView("status")}, {"explain", code, g.commandView("explain", site.Name)},
		{"dashboard", code, g.dashboardView}, {"metrics", code, func() (shown, error) { return g.metricsView(len(present)) }},
		{"doctor", words, g.commandView("doctor", "--skip", skipped)},
	} {
		var s shown
		err := testbed.Until(patience, func() (err error) {
			s, err = view.read()
			err = errors.Join(err, g.judgeWrites(s, present), g.judgeProblems(s, view.cause, present, view.name == "metrics"))
			if err != nil {
				time.Sleep(500 * time.Millisecond) // most views start a process
			}
			return err
		})
		if err != nil {
			g.t.Errorf("%s is wrong about %q: %v\n%s", view.name, name, err, s.whole)
			// The remaining views have had the same time.
			patience, isTrue = 3*time.Second, false
		} else if present != nil {
			g.t.Logf("%s:\n%s", view.name, s.whole)
		}
	}
	if present != nil {
		g.saveScreenshot(name)
	}
	return isTrue
}

// judgeWrites compares a view with the workload. Writes have stopped if they fail through every host.
func (g *faultyGroup) judgeWrites(s shown, present []injected) error {
	failed := g.writeEverywhere()
	hasStopped := len(failed) == len(g.hosts)
	if s.saysStopped != hasStopped {
		return errors.Join(fmt.Errorf("it says that writes have stopped: %v; they fail through %d of %d hosts", s.saysStopped, len(failed), len(g.hosts)), failed[g.hosts[0]])
	}
	for h, err := range failed {
		isExpected := slices.ContainsFunc(present, func(f injected) bool { return f.breaksProxies || slices.Contains(f.hosts, h) })
		if !hasStopped && !isExpected {
			return fmt.Errorf("a host without a fault does not serve: %w", err)
		}
	}
	return nil
}

// judgeProblems requires a problem that names each faulty host with its cause, and no other problem.
// Hosts with the same fault may share a problem.
func (g *faultyGroup) judgeProblems(s shown, cause func(injected) string, present []injected, isMetric bool) error {
	if g.kind == cluster && slices.ContainsFunc(present, func(f injected) bool { return f.code == "replica-down" && f.hosts[0] == g.hosts[0] }) {
		// The failover has left two masters on one host, which is a true problem with a step of its own.
		s.problems = slices.DeleteFunc(slices.Clone(s.problems), func(text string) bool {
			return strings.Contains(text, "masters-piled-up") || strings.Contains(text, "runs 2 of 3 masters")
		})
	}
	var errs []error
	allowed, explained := 0, map[string]bool{}
	for _, f := range present {
		hosts := f.hosts
		if f.breaksProxies && f.code == "proxy-error" && isMetric {
			hosts = g.hosts // each proxy has its series
		}
		for _, h := range hosts {
			allowed++
			isNamed := false
			for _, text := range s.problems {
				if strings.Contains(text, cause(f)) && (strings.Contains(text, h.ip) || (f.isMutual && isMetric)) {
					isNamed, explained[text] = true, true
				}
			}
			if !isNamed {
				errs = append(errs, fmt.Errorf("no problem names %q and %s", cause(f), h.ip))
			}
		}
	}
	if len(s.problems) > allowed || len(s.problems) != len(explained) {
		errs = append(errs, fmt.Errorf("it shows %d problems for %d faulty hosts, and %d of them name a fault", len(s.problems), allowed, len(explained)))
	}
	return errors.Join(errs...)
}

var (
	spareInJSON      = regexp.MustCompile(`"spare_hosts": *[1-9]`)
	noSpareInJSON    = regexp.MustCompile(`"spare_hosts": *0`)
	spareOnDashboard = regexp.MustCompile(`[1-9]\d* more hosts? can fail`)
)

// promises returns, for each view that has the figure, whether it says that a host can fail.
// A cluster can lose a host only if each of its shards can.
func (g *faultyGroup) promises() (map[string]bool, error) {
	_, status := g.run("status", "-o", "json")
	dashboard, err1 := g.dashboardView()
	sentinels, err2 := g.labels(`min by (instance) (gosentinel_master_spare_hosts) > 0`, "instance")
	return map[string]bool{
		"status -o json": spareInJSON.MatchString(status) && !noSpareInJSON.MatchString(status),
		"the dashboard":  spareOnDashboard.MatchString(dashboard.whole),
		"the metric":     sentinels != nil,
	}, errors.Join(err1, err2)
}

func (g *faultyGroup) allPromiseSpareHost() error {
	promises, err := g.promises()
	for view, isPromised := range promises {
		if !isPromised {
			return errors.Join(err, fmt.Errorf("%s does not say that a host can fail", view))
		}
	}
	return err
}

// lastingPromises returns the views that still say that a host can fail after they have had time to refresh.
func (g *faultyGroup) lastingPromises() (views []string) {
	const refresh = 5 * time.Second
	var readErr error
	_ = testbed.Until(refresh, func() error { // views has the result
		var promises map[string]bool
		promises, readErr = g.promises()
		views = nil
		for view, isPromised := range promises {
			if isPromised {
				views = append(views, view)
			}
		}
		if views == nil {
			return readErr
		}
		time.Sleep(500 * time.Millisecond) // status is a process
		return errors.New("a view says that a host can fail")
	})
	if readErr != nil {
		g.t.Errorf("cannot read how many hosts can fail: %v", readErr)
	}
	slices.Sort(views)
	return views
}
