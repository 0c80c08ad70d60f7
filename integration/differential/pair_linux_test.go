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

// side is one of the two compared deployments: a group or a cluster.
type side interface {
	// setUp returns when the side is healthy and its clients write.
	setUp() error
	apply(step) error
	awaitRecovery(limit time.Duration) error
	// measure stops the clients, and returns what they have experienced since begin.
	measure(begin time.Time) (outcome, error)
	failovers() int
	// close releases what closing the test bed does not.
	close() error
	common() *base
}

// base is what every side has.
type base struct {
	label   string
	bed     *testbed.Bed
	clients []*client
}

func (b *base) common() *base { return b }

// pair runs a plan on two sides. Both begin each step together, so they have the same load and the same timeline.
type pair struct {
	sides   []side
	journal strings.Builder
}

func (p *pair) both(work func(side) error) error {
	return concurrently(p.sides, func(s side) error {
		if err := work(s); err != nil {
			return fmt.Errorf("%s: %w", s.common().label, err)
		}
		return nil
	})
}

func concurrently[T any](all []T, work func(T) error) error {
	errs := make([]error, len(all))
	var running sync.WaitGroup
	for k, one := range all {
		running.Go(func() { errs[k] = work(one) })
	}
	running.Wait()
	return errors.Join(errs...)
}

// groups returns the sides that are groups.
func (p *pair) groups() (groups []*group) {
	for _, s := range p.sides {
		if g, ok := s.(*group); ok {
			groups = append(groups, g)
		}
	}
	return groups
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

// newSide returns gosentinel's side of a plan, or the peer's.
func (r *runner) newSide(plan plan, bed *testbed.Bed, isPeer bool) side {
	if plan.isCluster {
		return newShardedCluster(r.t, bed, plan, isPeer)
	}
	own, peer := plan.groupOptions(r.diskLibrary, r.clocks)
	if isPeer {
		return newGroup(bed, peer)
	}
	return newGroup(bed, own)
}

func (p *pair) run(plan plan, server testbed.Programs, newSide func(plan, *testbed.Bed, bool) side) (result comparison, err error) {
	for _, label := range []string{"gosentinel", "peer"} {
		bed, err := testbed.New(server)
		if err != nil {
			return result, err
		}
		s := newSide(plan, bed, label == "peer")
		s.common().label = label
		p.sides = append(p.sides, s)
	}
	if err := p.both(side.setUp); err != nil {
		return result, fmt.Errorf("set-up: %w", err)
	}
	begin := time.Now()
	var needless []int // by side; nil until a step justifies a failover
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
	if plan.hasLargeShard {
		limit += 2 * shardSaveTime
	}
	if err := p.both(func(s side) error { return s.awaitRecovery(limit) }); err != nil {
		p.note(err) // the outcome shows it
	}
	p.note("measure")
	outcomes := map[side]*outcome{p.sides[0]: &result.gosentinel, p.sides[1]: &result.peer}
	err = p.both(func(s side) (err error) {
		*outcomes[s], err = s.measure(begin)
		return err
	})
	if needless == nil {
		needless = p.failovers()
	}
	result.gosentinel.needlessFailovers, result.peer.needlessFailovers = needless[0], needless[1]
	if plan.option != nil {
		result.gosentinel.waits = plan.option.statedCost(p.groups()[0])
		result.mayLosePartitionedWrites = plan.option.mayLosePartitionedWrites
	}
	return result, err
}

func (p *pair) failovers() []int { return []int{p.sides[0].failovers(), p.sides[1].failovers()} }

func (p *pair) apply(s step) error {
	p.updateRoles()
	p.note(s)
	err := p.both(func(one side) error { return one.apply(s) })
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
	for _, g := range p.groups() {
		master, err := g.announced()
		if err != nil || !master.Running() {
			p.dropRemovedRoles()
			return
		}
		masters = append(masters, master)
	}
	for k, g := range p.groups() {
		g.assignRoles(masters[k])
	}
}

// dropRemovedRoles gives the roles of servers that a rollout has removed to the remaining ones.
func (p *pair) dropRemovedRoles() {
	for _, g := range p.groups() {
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
	return p.both(func(s side) error { return errors.Join(s.close(), s.common().bed.Close()) })
}

// saveLogs writes one file per side, with the steps and the logs of its clients and processes.
func (p *pair) saveLogs(dir, heading string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return p.both(func(s side) error {
		b := s.common()
		parts := []string{heading, p.journal.String()}
		for _, c := range b.clients {
			if c.Writer != nil {
				parts = append(parts, "--- "+c.name+"\n"+c.history())
			}
		}
		parts = append(parts, b.bed.Logs(wholeLog))
		return os.WriteFile(filepath.Join(dir, b.label+".log"), []byte(strings.Join(parts, "")), 0o644)
	})
}
