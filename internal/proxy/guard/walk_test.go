package guard_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/base/rng"
	"gosentinel/internal/proxy/guard"
	"gosentinel/internal/testkit/tier"
)

// walk is a random walk of a Guard among correct Sentinels, with one worker that writes under its
// Leases. The next event is drawn at random and has no typical duration, so messages are reordered in
// every possible way.
//
// Rule: P-141.
type walk struct {
	r           *rng.Rand
	now         time.Duration
	guard       *guard.Guard
	weights     []int   // one for each of walkSteps
	refusalRate float64 // the probability that a Sentinel refuses a lease, as after a disk error

	sentinels [voters]granter
	promoted  uint64 // the latest epoch in which a replica was promoted

	published []guard.Lease // published, but not yet applied by the worker
	lease     guard.Lease   // the one that the worker obeys
	open      bool          // a write waits for its reply
	applied   []guard.Applied

	acked     int
	violation string   // the violated invariant, or ""
	steps     []string // recorded if tracing is set
	tracing   bool
}

// granter simulates a Sentinel that grants leases.
type granter struct {
	config, voted uint64        // epochs
	serial        int64         // of the lease that it has granted last
	until         time.Duration // when that lease expires
	requests      []guard.Action
	replies       []guard.LeaseReply
}

// walkSteps are the possible events. Most concern one Sentinel.
var walkSteps = [...]func(*walk, *granter, string){
	(*walk).wait, (*walk).want, (*walk).notify, (*walk).reconnect, (*walk).request, (*walk).request, (*walk).answer, (*walk).answer,
	(*walk).vote, (*walk).learnConfig, (*walk).adopt, (*walk).confirm, (*walk).write, (*walk).write,
}

func randomWalk(seed uint64, tracing bool) *walk {
	w := &walk{r: rng.New(seed), now: time.Minute, tracing: tracing}
	for range walkSteps {
		w.weights = append(w.weights, 1<<w.r.IntN(5))
	}
	w.refusalRate = 0.1 * float64(w.r.IntN(6))
	w.guard = guard.New(w.now, 250*time.Millisecond)
	w.step(guard.WriteWanted{})
	for i := range w.sentinels {
		w.step(guard.Connected{Source: name(i)})
	}
	for k := 0; k < 500 && w.violation == ""; k++ {
		n, what := w.r.IntN(sum(w.weights)), 0
		for ; n >= w.weights[what]; what++ {
			n -= w.weights[what]
		}
		i := w.r.IntN(voters)
		walkSteps[what](w, &w.sentinels[i], name(i))
		w.check()
	}
	return w
}

func name(i int) string { return fmt.Sprint("s", i+1) }

func sum(xs []int) (n int) {
	for _, x := range xs {
		n += x
	}
	return n
}

func (w *walk) tracef(format string, args ...any) {
	if w.tracing {
		w.steps = append(w.steps, fmt.Sprintf("%4d ms  ", (w.now-time.Minute).Milliseconds())+fmt.Sprintf(format, args...))
	}
}

func (w *walk) step(in guard.Input) {
	for _, a := range w.guard.Step(w.now, in) {
		source := ""
		switch a := a.(type) {
		case guard.Request:
			source = a.Source
		case guard.Release:
			source = a.Source
		case guard.Publish:
			w.published = append(w.published, a.Lease)
			continue
		}
		s := &w.sentinels[source[1]-'1']
		s.requests = append(s.requests, a)
	}
}

func (w *walk) wait(*granter, string) {
	w.now += w.r.Duration(20 * time.Millisecond)
	if w.now >= w.guard.NextDeadline() {
		w.step(guard.Tick{})
	}
}

func (w *walk) want(*granter, string) { w.step(guard.WriteWanted{}) }

func (w *walk) notify(_ *granter, name string) { w.step(guard.Notified{Source: name}) }

// reconnect drops the pending replies. Earlier requests may still arrive.
func (w *walk) reconnect(s *granter, name string) {
	if w.r.Chance(0.1) {
		s.replies = nil
		w.tracef("%s is reconnected", name)
		w.step(guard.Disconnected{Source: name})
		w.step(guard.Connected{Source: name})
	}
}

// request delivers any one pending request to a Sentinel, so requests can be reordered (P-20, P-21).
func (w *walk) request(s *granter, name string) {
	if len(s.requests) == 0 {
		return
	}
	k := w.r.IntN(len(s.requests))
	r := s.requests[k]
	s.requests = slices.Delete(s.requests, k, k+1)
	if back, ok := r.(guard.Release); ok {
		if s.serial <= back.Serial {
			s.until = 0
		}
		w.tracef("%s receives a release up to serial %d; its latest grant is %d", name, back.Serial, s.serial)
		return
	}
	ask := r.(guard.Request)
	a := guard.LeaseReply{Source: name, Serial: ask.Serial, Route: guard.Route{Addr: "10.0.0.1:6379", Epoch: s.config}, Voters: voters}
	if ask.Duration > 0 && s.voted <= s.config && ask.Serial > s.serial && !w.r.Chance(w.refusalRate) {
		a.Granted, s.serial, s.until = ask.Duration, ask.Serial, max(s.until, w.now+ask.Duration)
	}
	w.tracef("%s grants %v for request %d", name, a.Granted, a.Serial)
	s.replies = append(s.replies, a)
}

func (w *walk) answer(s *granter, name string) {
	if len(s.replies) > 0 {
		a := s.replies[0]
		s.replies = s.replies[1:]
		w.tracef("the guard receives the reply of %s to request %d", name, a.Serial)
		w.step(a)
	}
}

// vote makes a Sentinel without a lease vote in the next epoch (P-23). A majority promotes a replica.
func (w *walk) vote(s *granter, name string) {
	epoch := w.promoted + 1
	if s.voted == epoch || s.until > w.now || !w.r.Chance(0.1) {
		return
	}
	s.voted = epoch
	w.tracef("%s votes in epoch %d", name, epoch)
	n := 0
	for _, o := range w.sentinels {
		n += int(bit(o.voted == epoch))
	}
	if n == majority {
		w.promoted = epoch
	}
}

func (w *walk) learnConfig(s *granter, _ string) { s.config = w.promoted }

// adopt makes the worker apply the next Lease.
func (w *walk) adopt(*granter, string) {
	if len(w.published) == 0 {
		return
	}
	w.open = w.open && w.lease.Route == w.published[0].Route
	w.lease, w.published = w.published[0], w.published[1:]
	w.tracef("the worker applies lease %d, valid until %d ms", w.lease.Round, (w.lease.Until - time.Minute).Milliseconds())
	w.report()
}

func (w *walk) report() {
	w.applied = append(w.applied, guard.Applied{Round: w.lease.Round, Drained: !w.lease.CanSend && !w.open})
}

func (w *walk) confirm(*granter, string) {
	if len(w.applied) > 0 {
		p := w.applied[0]
		w.applied = w.applied[1:]
		w.tracef("the guard learns that lease %d is applied", p.Round)
		w.step(p)
	}
}

// write sends a write, or forwards its reply (P-35, P-36).
func (w *walk) write(*granter, string) {
	switch {
	case w.now >= w.lease.Until:
	case !w.open:
		w.open = w.lease.CanSend
	case w.promoted > w.lease.Route.Epoch:
		w.violation = fmt.Sprintf("a write is acknowledged that the master of epoch %d executed after a promotion in epoch %d", w.lease.Route.Epoch, w.promoted)
	default:
		w.open = false
		w.acked++
		w.report()
	}
}

// check verifies that enough Sentinels withhold their votes until the end of each published Lease.
// That detects a defect far more often than waiting for a lost write.
func (w *walk) check() {
	for k := -1; k < len(w.published); k++ {
		l := w.lease
		if k >= 0 {
			l = w.published[k]
		}
		n := 0
		for _, s := range w.sentinels {
			n += int(bit(s.until >= l.Until))
		}
		if l.Until > w.now && n < leasesNeeded {
			w.violation = fmt.Sprintf("lease %d lasts until %d ms, and %d of %d Sentinels withhold their votes until then",
				l.Round, (l.Until - time.Minute).Milliseconds(), n, leasesNeeded)
		}
	}
}

// The real Guard satisfies the safety argument, however messages are delayed.
//
// Rule: P-22, P-26, P-35, P-141, I-40.
func TestNoLeaseIsReleasedWhileInUse(t *testing.T) {
	walks, acked, promoted := uint64(1000), 0, uint64(0)
	switch {
	case *full:
		walks = 500_000
	case tier.Includes(t, tier.SlowTier):
		walks = 10_000
	}
	for seed := range walks {
		w := randomWalk(seed, false)
		if w.violation != "" {
			w = randomWalk(seed, true)
			require.Fail(t, w.violation, "seed %d\n%s", seed, strings.Join(w.steps, "\n"))
		}
		acked, promoted = acked+w.acked, promoted+w.promoted
	}
	t.Logf("%d walks with %d writes and %d promotions", walks, acked, promoted)
	require.Positive(t, acked)
	require.Positive(t, promoted)
}
