package differential

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/testkit/testbed"
)

const (
	downAfter       = 3 * time.Second
	failoverTimeout = 20 * time.Second
	// recoveryLimit lets the peer repeat a failed election, which it does after twice failoverTimeout.
	recoveryLimit = 2*failoverTimeout + 5*time.Second
)

// pair runs a plan on two groups. Both begin each step together, so they have the same load and the same timeline.
type pair struct {
	groups  []*group
	journal strings.Builder
}

func (p *pair) both(work func(*group) error) error {
	errs := make([]error, len(p.groups))
	var running sync.WaitGroup
	for k, g := range p.groups {
		running.Go(func() {
			if err := work(g); err != nil {
				errs[k] = fmt.Errorf("%s: %w", g.label, err)
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

func (p *pair) note(event any) {
	fmt.Fprintln(&p.journal, time.Now().Format(logTime), "TEST", event)
}

func (p *pair) run(plan plan, server testbed.Programs, diskLibrary string) (result comparison, err error) {
	own := options{persistence: plan.persistence, login: plan.login, downAfter: downAfter, failoverTimeout: failoverTimeout}
	peer := own
	if plan.option == nil {
		own.diskLibrary, own.haproxyClients = diskLibrary, clientsPerRoute
		peer = own
		peer.kind = testbed.Original
	} else {
		peer.platform, peer.proxyClients, peer.sentinelLines = plan.platform, clientsPerRoute, plan.option.with
		own = peer
		own.sentinelLines = slices.Concat(plan.option.with, plan.option.lines)
	}
	for k, o := range []options{own, peer} {
		bed, err := testbed.New(server)
		if err != nil {
			return result, err
		}
		p.groups = append(p.groups, newGroup(bed, o))
		p.groups[k].label = []string{"gosentinel", "peer"}[k]
	}
	if err := p.both((*group).setUp); err != nil {
		return result, fmt.Errorf("set-up: %w", err)
	}
	begin := time.Now()
	for _, s := range plan.steps {
		if err := p.apply(s); err != nil {
			return result, fmt.Errorf("%v: %w", s, err)
		}
	}
	if err := p.both(func(g *group) error { return g.awaitRecovery(recoveryLimit) }); err != nil {
		p.note(err) // the outcome shows it
	}
	p.note("measure")
	outcomes := map[*group]*outcome{p.groups[0]: &result.gosentinel, p.groups[1]: &result.peer}
	err = p.both(func(g *group) (err error) {
		*outcomes[g], err = g.measure(begin)
		return err
	})
	if plan.option != nil {
		result.gosentinel.waits = plan.option.statedCost(p.groups[0])
		result.mayLosePartitionedWrites = plan.option.mayLosePartitionedWrites
	}
	return result, err
}

func (p *pair) apply(s step) error {
	p.updateRoles()
	p.note(s)
	err := p.both(func(g *group) error { return g.apply(s) })
	if err != nil && s.verb == failover {
		// After other faults, a Sentinel may be down or have no replica to promote.
		p.note(err)
		return nil
	}
	return err
}

// updateRoles keeps the previous roles until both groups have a running master. Otherwise a fault
// would hit the new master of the faster group, and only the dead master of the slower one.
func (p *pair) updateRoles() {
	var masters []*testbed.Redis
	for _, g := range p.groups {
		master, err := g.announced()
		if err != nil || !master.Running() {
			p.dropRemovedRoles()
			return
		}
		masters = append(masters, master)
	}
	for k, g := range p.groups {
		g.assignRoles(masters[k])
	}
}

// dropRemovedRoles gives the roles of servers that a rollout has removed to the remaining ones.
func (p *pair) dropRemovedRoles() {
	for _, g := range p.groups {
		if slices.Contains(g.Redis, g.roles[0]) {
			continue
		}
		master, err := g.announced()
		if err != nil {
			master = g.Redis[0]
		}
		g.assignRoles(master)
	}
}

func (p *pair) close() error {
	return p.both(func(g *group) error { return errors.Join(g.close(), g.bed.Close()) })
}

// saveLogs writes one file per group, with the steps and the logs of its clients and processes.
func (p *pair) saveLogs(dir, heading string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return p.both(func(g *group) error {
		parts := []string{heading, p.journal.String()}
		for _, c := range g.clients {
			if c.Writer != nil {
				parts = append(parts, "--- "+c.name+"\n"+c.history())
			}
		}
		parts = append(parts, g.bed.Logs(wholeLog))
		return os.WriteFile(filepath.Join(dir, g.label+".log"), []byte(strings.Join(parts, "")), 0o644)
	})
}
