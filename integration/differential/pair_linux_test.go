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

// groupOptions returns the options of gosentinel's group and the peer's.
func (p plan) groupOptions(diskLibrary string, clocks offsetClocks) (own, peer options) {
	own = options{persistence: p.persistence, login: p.login, downAfter: p.downAfter, failoverTimeout: failoverTimeout, sentinelPassword: p.sentinelPassword}
	if p.has(stepClock) {
		own.clocks = clocks
	}
	if p.option != nil {
		own.platform, own.proxyClients, own.sentinelLines = p.platform, clientsPerRoute, p.option.with
		peer = own
		own.sentinelLines = slices.Concat(p.option.with, p.option.lines)
		return own, peer
	}
	own.diskLibrary, own.haproxyClients = diskLibrary, clientsPerRoute
	peer = own
	peer.kind = testbed.Original
	if p.has(stepClock) {
		own.sentinelLines = signedHellos
	}
	return own, peer
}

func (p *pair) run(plan plan, server testbed.Programs, diskLibrary string, clocks offsetClocks) (result comparison, err error) {
	own, peer := plan.groupOptions(diskLibrary, clocks)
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
	var needless []int // by group; nil until a step justifies a failover
	for _, s := range plan.steps {
		if needless == nil && plan.justifiesFailover(s) {
			needless = p.failovers()
		}
		if err := p.apply(s); err != nil {
			return result, fmt.Errorf("%v: %w", s, err)
		}
	}
	limit := recoveryLimit
	if plan.has(slowSync) {
		limit += 3 * fullSyncTime // a snapshot that is in progress, and then one for each replica
	}
	if err := p.both(func(g *group) error { return g.awaitRecovery(limit) }); err != nil {
		p.note(err) // the outcome shows it
	}
	p.note("measure")
	outcomes := map[*group]*outcome{p.groups[0]: &result.gosentinel, p.groups[1]: &result.peer}
	err = p.both(func(g *group) (err error) {
		*outcomes[g], err = g.measure(begin)
		return err
	})
	if needless == nil {
		needless = p.failovers()
	}
	result.gosentinel.needlessFailovers, result.peer.needlessFailovers = needless[0], needless[1]
	if plan.option != nil {
		result.gosentinel.waits = plan.option.statedCost(p.groups[0])
		result.mayLosePartitionedWrites = plan.option.mayLosePartitionedWrites
	}
	return result, err
}

func (p *pair) failovers() []int { return []int{p.groups[0].failovers(), p.groups[1].failovers()} }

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
