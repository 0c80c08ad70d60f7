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

// walk is a random walk of a Guard among Sentinels that keep to the rules, and somebody who
// writes by its Leases. What happens next is drawn, and nothing takes the time that it
// mostly takes, so that whatever can overtake something else does.
//
// Rule: P-141.
type walk struct {
	r       *rng.Rand
	now     time.Duration
	guard   *guard.Guard
	weights []int   // of what may happen
	trouble float64 // how often a Sentinel grants nothing, as its disk has trouble, say

	sentinels [voters]granter
	promoted  uint64 // the last epoch by whose votes somebody was

	shown  []guard.Lease // on their way to him who writes
	lease  guard.Lease   // by which he goes
	open   bool          // a write waits for its reply
	passed []guard.Applied

	acked int
	wrong string   // what must not be
	steps []string // if they are told
	tells bool
}

// granter is a Sentinel as a Guard sees it.
type granter struct {
	config, voted uint64        // epochs
	serial        int64         // of the lease that it has granted last
	until         time.Duration // when that is over
	requests      []guard.Action
	answers       []guard.LeaseReply
}

// chances are the things that may happen; most are about one Sentinel.
var chances = [...]func(*walk, *granter, string){
	(*walk).wait, (*walk).want, (*walk).ring, (*walk).reconnect, (*walk).request, (*walk).request, (*walk).answer, (*walk).answer,
	(*walk).vote, (*walk).hear, (*walk).adopt, (*walk).confirm, (*walk).write, (*walk).write,
}

func randomWalk(seed uint64, tells bool) *walk {
	w := &walk{r: rng.New(seed), now: time.Minute, tells: tells}
	for range chances {
		w.weights = append(w.weights, 1<<w.r.IntN(5))
	}
	w.trouble = 0.1 * float64(w.r.IntN(6))
	w.guard = guard.New(w.now, 250*time.Millisecond)
	w.step(guard.WriteWanted{})
	for i := range w.sentinels {
		w.step(guard.Connected{Source: name(i)})
	}
	for k := 0; k < 500 && w.wrong == ""; k++ {
		n, what := w.r.IntN(sum(w.weights)), 0
		for ; n >= w.weights[what]; what++ {
			n -= w.weights[what]
		}
		i := w.r.IntN(voters)
		chances[what](w, &w.sentinels[i], name(i))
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

func (w *walk) tell(format string, args ...any) {
	if w.tells {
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
			w.shown = append(w.shown, a.Lease)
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

func (w *walk) ring(_ *granter, name string) { w.step(guard.Notified{Source: name}) }

// reconnect loses the answers. What was asked for may arrive still.
func (w *walk) reconnect(s *granter, name string) {
	if w.r.Chance(0.1) {
		s.answers = nil
		w.tell("%s is connected to anew", name)
		w.step(guard.Disconnected{Source: name})
		w.step(guard.Connected{Source: name})
	}
}

// request has a Sentinel take one, in any order (P-20, P-21).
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
		w.tell("%s has back what was asked for up to %d; it has granted %d", name, back.Serial, s.serial)
		return
	}
	ask := r.(guard.Request)
	a := guard.LeaseReply{Source: name, Serial: ask.Serial, Route: guard.Route{Addr: "10.0.0.1:6379", Epoch: s.config}, Voters: voters}
	if ask.Duration > 0 && s.voted <= s.config && ask.Serial > s.serial && !w.r.Chance(w.trouble) {
		a.Granted, s.serial, s.until = ask.Duration, ask.Serial, max(s.until, w.now+ask.Duration)
	}
	w.tell("%s grants %v for request %d", name, a.Granted, a.Serial)
	s.answers = append(s.answers, a)
}

func (w *walk) answer(s *granter, name string) {
	if len(s.answers) > 0 {
		a := s.answers[0]
		s.answers = s.answers[1:]
		w.tell("the guard has the answer of %s to request %d", name, a.Serial)
		w.step(a)
	}
}

// vote has a Sentinel vote in the next epoch (P-23). By enough votes somebody is promoted.
func (w *walk) vote(s *granter, name string) {
	epoch := w.promoted + 1
	if s.voted == epoch || s.until > w.now || !w.r.Chance(0.1) {
		return
	}
	s.voted = epoch
	w.tell("%s votes in epoch %d", name, epoch)
	n := 0
	for _, o := range w.sentinels {
		n += int(bit(o.voted == epoch))
	}
	if n == majority {
		w.promoted = epoch
	}
}

func (w *walk) hear(s *granter, _ string) { s.config = w.promoted }

// adopt has the next Lease gone by.
func (w *walk) adopt(*granter, string) {
	if len(w.shown) == 0 {
		return
	}
	w.open = w.open && w.lease.Route == w.shown[0].Route
	w.lease, w.shown = w.shown[0], w.shown[1:]
	w.tell("lease %d is gone by, until %d ms", w.lease.Round, (w.lease.Until - time.Minute).Milliseconds())
	w.report()
}

func (w *walk) report() {
	w.passed = append(w.passed, guard.Applied{Round: w.lease.Round, Drained: !w.lease.CanSend && !w.open})
}

func (w *walk) confirm(*granter, string) {
	if len(w.passed) > 0 {
		p := w.passed[0]
		w.passed = w.passed[1:]
		w.tell("the guard hears that lease %d is gone by", p.Round)
		w.step(p)
	}
}

// write sends a write, or passes its reply on (P-35, P-36).
func (w *walk) write(*granter, string) {
	switch {
	case w.now >= w.lease.Until:
	case !w.open:
		w.open = w.lease.CanSend
	case w.promoted > w.lease.Route.Epoch:
		w.wrong = fmt.Sprintf("a write is acknowledged that the master of epoch %d executed after a promotion in epoch %d", w.lease.Route.Epoch, w.promoted)
	default:
		w.open = false
		w.acked++
		w.report()
	}
}

// check looks whether enough Sentinels keep their votes till the end of each Lease that is
// gone by, or will be. Where they do not, a write is lost far more seldom.
func (w *walk) check() {
	for k := -1; k < len(w.shown); k++ {
		l := w.lease
		if k >= 0 {
			l = w.shown[k]
		}
		n := 0
		for _, s := range w.sentinels {
			n += int(bit(s.until >= l.Until))
		}
		if l.Until > w.now && n < enough {
			w.wrong = fmt.Sprintf("lease %d lasts until %d ms, and %d of %d Sentinels keep their votes till then",
				l.Round, (l.Until - time.Minute).Milliseconds(), n, enough)
		}
	}
}

// The Guard that is built keeps to the argument, whatever comes late.
//
// Rule: P-22, P-26, P-35, P-141, I-40.
func TestNothingIsGivenBackThatIsCountedOn(t *testing.T) {
	walks, acked, promoted := uint64(1000), 0, uint64(0)
	switch {
	case *full:
		walks = 500_000
	case tier.Includes(t, tier.SlowTier):
		walks = 10_000
	}
	for seed := range walks {
		w := randomWalk(seed, false)
		if w.wrong != "" {
			w = randomWalk(seed, true)
			require.Fail(t, w.wrong, "seed %d\n%s", seed, strings.Join(w.steps, "\n"))
		}
		acked, promoted = acked+w.acked, promoted+w.promoted
	}
	t.Logf("%d walks with %d writes and %d promotions", walks, acked, promoted)
	require.Positive(t, acked)
	require.Positive(t, promoted)
}
