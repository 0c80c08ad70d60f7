package engine_test

import (
	"flag"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/base/rng"
	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/testkit/testbed"
)

var (
	meaningSeeds  = flag.Uint64("meaning-seeds", 40, "number of seeds that TestCommandsKeepTheirMeaning runs, from -seed on")
	meaningServer = flag.String("meaning-server", "", "folder of the server for TestCommandsKeepTheirMeaning; the default is PATH")
)

// Random sessions of state commands and writes reach a real server through the engine, in pieces of
// random size. Without faults, their replies equal those of a direct connection. With faults, the
// client ignores the replies to state commands, and the server's data shows what has run.
//
// Rule: P-46, P-121, P-122, I-48.
func TestCommandsKeepTheirMeaning(t *testing.T) {
	programs := testbed.Find("")
	if *meaningServer != "" {
		var err error
		programs, err = testbed.FindIn(*meaningServer, "")
		require.NoError(t, err)
	}
	addr, noticed, runs := startRealServer(t, programs), map[string]bool{}, 0
	for seed := *firstSeed; seed < *firstSeed+*meaningSeeds; seed++ {
		for _, v := range variants {
			if v.kind == replica {
				continue // it takes no writes
			}
			t.Run(fmt.Sprint(v.name, "-", seed), func(t *testing.T) {
				r := newMeaningRun(t, addr, v, seed)
				r.compareWithDirect()
				runs++
				for range 4 {
					f := faults[r.IntN(len(faults))]
					noticed[f.name] = r.runWithFault(f) || noticed[f.name]
				}
			})
		}
	}
	if runs >= 100 { // fewer can miss a fault by chance
		for _, f := range faults {
			require.True(t, noticed[f.name] || f.isInvisible, "the fault %q has refused nothing", f.name)
		}
	}
}

// fault is a cause of the proxy's own refusals.
type fault struct {
	name  string
	begin func(r *meaningRun)
	// login is the session's only login, which precedes the fault. A later one would get the server's own error.
	login       string
	isInvisible bool
}

var faults = []fault{
	{name: "crash", begin: func(r *meaningRun) { r.nodes[0].crash(); r.nodes[1].crash() }},
	{name: "no master", begin: (*meaningRun).routeNowhere},
	{name: "no lease", begin: func(r *meaningRun) { r.holdWrites(r.nodes...) }},
	{name: "stalled replicas", begin: (*meaningRun).stallReplication},
	{name: "maxclients", begin: refusingNew("", "-ERR max number of clients reached\r\n")},
	{name: "busy script", begin: refusingNew("", "-BUSY Redis is busy running a script.\r\n")},
	{name: "loading", begin: refusingNew("", loading)},
	{name: "denied", begin: refusingNew("", "-DENIED Redis is running in protected mode\r\n")},
	{name: "changed password", begin: refusingNew("AUTH", wrongPass), login: "AUTH app pw"},
	{name: "first password", begin: refusingNew("", noAuth), login: "PING"},
	{name: "protected mode", begin: func(r *meaningRun) { r.protection = engine.Protected }},
	{name: "switchover", begin: func(r *meaningRun) { slices.Reverse(r.nodes); r.route(r.nodes...) }, isInvisible: true},
	{name: "hot restart", begin: (*meaningRun).restartHot, isInvisible: true},
}

// refusingNew makes new connections fail a command, or else their check of the server. The shared
// connections keep working, and the dedicated ones sometimes close.
func refusingNew(command, refusal string) func(*meaningRun) {
	return func(r *meaningRun) {
		r.relay.refused, r.relay.refusal = command, refusal
		closes := r.Chance(0.7)
		for _, c := range slices.Concat(r.nodes[0].open(), r.nodes[1].open()) {
			if real := r.relay.conns[c]; closes && real != nil && real.isDedicated {
				c.close()
			}
		}
		r.settle()
	}
}

type meaningRun struct {
	*harness
	*rng.Rand
	relay      *relay
	nodes      []*server
	protection engine.Protection
	keys       int
}

func newMeaningRun(t *testing.T, addr string, v variant, seed uint64) *meaningRun {
	r := &meaningRun{Rand: rng.New(seed), relay: newRelay(t, addr)}
	n := newNetwork(t)
	n.stepped = true
	r.harness = n.newEngine(v.kind, func(o *engine.Options) {
		o.Workers = 1
		o.IsRemote = func(*sockets.Socket) bool { return true }
		o.Protection = func(netip.AddrPort) engine.Protection { return r.protection }
	})
	for range 2 {
		s := n.newServer()
		if s.relay = r.relay; v.synchronous {
			s.synchronize()
		}
		r.nodes = append(r.nodes, s)
	}
	r.heal()
	return r
}

func (r *meaningRun) heal() {
	r.relay.refused, r.relay.refusal, r.protection = "", "", engine.Unprotected
	for _, c := range r.relay.conns {
		c.refusal = ""
	}
	for _, s := range r.nodes {
		s.down.Store(false)
	}
	r.stallReplicas(false)
	r.route(r.nodes...)
}

// stallReplication lets another client's write show the engine that synchronous mode can confirm nothing.
func (r *meaningRun) stallReplication() {
	r.stallReplicas(true)
	other := r.connect().send("DEL {a}absent")
	for range 8 {
		r.advance(holdTime / 2)
	}
	other.close()
}

func (r *meaningRun) stallReplicas(stalled bool) {
	for _, s := range r.nodes {
		if s.stream == nil {
			continue
		}
		for _, replica := range s.stream.replicas {
			replica.stalled = stalled
		}
		s.stream.acknowledge()
	}
}

func (r *meaningRun) routeNowhere() {
	if r.topology == cluster {
		r.update(clusterOf([]engine.Node{r.node(r.nodes[0])}, func(int) int { return -1 }))
		return
	}
	r.update(engine.Single(engine.Node{}))
}

func (r *meaningRun) restartHot() {
	var gone []*engine.Client
	r.HandOff(&engine.HandoffSink{HasRoom: func() bool { return true }, Take: func(c *engine.Client) { gone = append(gone, c) }})
	r.settle()
	r.HandOff(nil)
	for _, c := range gone {
		r.TakeOver(throughGob[engine.Client](c))
	}
}

func oneOf[T any](r *meaningRun, from ...T) T { return from[r.IntN(len(from))] }

// step is a command of a session.
type step struct {
	text   string
	silent bool
	// endsBatch makes the client wait for its replies. If changesKey is set, another client then changes the watched key.
	endsBatch, changesKey bool
	reply                 string // "" if the client has not received one
}

const (
	watchedKey = "{a}watched"
	// In a cluster, the keys of this command have different slots.
	watchAcrossSlots = "WATCH " + watchedKey + " {b}watched"
	falseCondition   = "EXEC IFEQ {a}absent 1"
)

// The proxy can never set these states, so no later write may run.
var impossibleStates = []string{"CLIENT TRACKING ON REDIRECT 1", "SCRIPT DEBUG YES", "AUTH admin " + strings.Repeat("x", 70_000)}

// generate returns a session. Without a fault, it leaves out what the proxy is documented to refuse.
func (r *meaningRun) generate(f *fault) (steps []*step) {
	for range 4 + r.IntN(8) {
		for _, text := range r.generateUnit(f) {
			text, silent := strings.CutPrefix(text, "silent ")
			if text == "INCR" {
				r.keys++
				text = "INCR {a}key-number-" + strconv.Itoa(r.keys)
			}
			endsBatch := !silent && r.Chance(0.2) && (len(steps) < 50 || r.Chance(0.05))
			steps = append(steps, &step{text: text, silent: silent, endsBatch: endsBatch, changesKey: r.Chance(0.5)})
		}
	}
	return append(steps, &step{text: "GET {a}absent", endsBatch: true})
}

func (r *meaningRun) generateUnit(f *fault) []string {
	mayBeRefused, mayLogIn := f != nil || r.topology != cluster, f == nil || f.login == ""
	selectDB := "SELECT 0"
	if r.topology != cluster || f != nil && r.Chance(0.1) {
		selectDB = "SELECT " + strconv.Itoa(r.IntN(databases))
	}
	switch n := r.IntN(100); {
	case n < 35:
		return r.generateTransaction(selectDB, mayBeRefused, mayLogIn)
	case n < 55:
		return []string{selectDB, "INCR"}
	case n < 65 && mayLogIn:
		return []string{oneOf(r, "AUTH app pw", "AUTH admin any", "HELLO 3 AUTH app pw", "AUTH app wrong", "RESET"), "INCR"}
	case n < 80:
		return []string{oneOf(r, "HELLO 2", "HELLO 3", "CLIENT NO-EVICT ON", "CLIENT NO-EVICT OFF", "CLIENT TRACKING ON OPTIN", "CLIENT TRACKING OFF",
			"CLIENT SETNAME n", "SELECT x", "UNWATCH", "DISCARD", "EXEC"), "INCR", "GET {a}absent"}
	case n < 84:
		return []string{"silent CLIENT REPLY SKIP", "silent INCR", "INCR"}
	case n < 88:
		return []string{"silent CLIENT REPLY OFF", "silent INCR", "CLIENT REPLY ON"}
	case n < 92:
		return []string{"SUBSCRIBE c", "INCR", "UNSUBSCRIBE c"}
	case n < 94 && f != nil:
		return []string{oneOf(r, impossibleStates...), "INCR"}
	}
	return []string{"INCR"}
}

func (r *meaningRun) generateTransaction(selectDB string, mayBeRefused, mayLogIn bool) (unit []string) {
	if r.Chance(0.5) {
		unit = []string{"WATCH " + watchedKey, "GET {a}absent"}
	}
	if mayBeRefused && r.Chance(0.1) {
		unit = append(unit, watchAcrossSlots)
	}
	unit = append(unit, "MULTI", "INCR")
	if mayBeRefused && r.Chance(0.1) {
		unit = append(unit, selectDB)
	}
	writes := 1 + r.IntN(3)
	if r.Chance(0.03) {
		writes = 600 // more than the proxy reads at a time
	}
	unit = append(unit, slices.Repeat([]string{"INCR"}, writes)...)
	switch n := r.IntN(20); {
	case n == 0:
		return append(unit, "DISCARD")
	case n == 1 && mayLogIn:
		return append(unit, "RESET")
	case n < 5 && mayBeRefused:
		return append(unit, oneOf(r, falseCondition, "EXEC NX {a}absent"))
	}
	return append(unit, "EXEC")
}

// eachBatch empties the server, and calls run for each batch until it returns false.
func (r *meaningRun) eachBatch(steps []*step, run func(batch []*step) bool) {
	r.relay.admin.do("FLUSHALL")
	for len(steps) > 0 {
		last := slices.IndexFunc(steps, func(s *step) bool { return s.endsBatch })
		if !run(steps[:last+1]) {
			return
		}
		if steps[last].changesKey {
			r.relay.inEachDatabase("INCR " + watchedKey)
		}
		steps = steps[last+1:]
	}
}

// play sends a session through the engine, and reports whether the client has stayed connected.
// disturb runs between the pieces, and while the client waits.
func (r *meaningRun) play(c *client, steps []*step, disturb func()) (connected bool) {
	connected = true
	r.eachBatch(steps, func(batch []*step) bool {
		var texts []string
		for _, s := range batch {
			texts = append(texts, s.text)
		}
		answered := slices.DeleteFunc(slices.Clone(batch), func(s *step) bool { return s.silent })
		for raw := encode(texts...); raw != ""; {
			n := oneOf(r, len(raw), 1+r.IntN(len(raw)))
			disturb()
			c.write(raw[:n])
			raw = raw[n:]
		}
		for round := 0; len(answered) > 0 && connected; {
			switch reply, found := c.poll(); {
			case !found:
				round++
				require.Less(r.t, round, 2000, "no reply to %q%s", shorten(answered[0].text), describe(steps))
				r.advance(oneOf(r, time.Millisecond, barrierPause, sweepTime))
				disturb()
			case reply == closed:
				connected = false
			case reply != invalidateAll:
				answered[0].reply, answered = reply, answered[1:]
			}
		}
		return connected
	})
	return connected
}

var helloID = regexp.MustCompile(`id\r\n:\d+`)

func (r *meaningRun) compareWithDirect() {
	steps, direct, want := r.generate(nil), dialReal(r.t, r.relay.addr), map[*step]string{}
	defer direct.conn.Close()
	r.eachBatch(steps, func(batch []*step) bool {
		for _, s := range batch { // one by one, because Redis 8 can omit the reply to a pipelined AUTH
			if direct.write(encode(s.text)); !s.silent {
				want[s] = direct.read()
			}
		}
		return true
	})
	stored, c := r.relay.stored(), r.connect()
	require.True(r.t, r.play(c, steps, func() {}), "the client was closed%s", describe(steps))
	for _, s := range steps {
		require.Equal(r.t, helloID.ReplaceAllString(want[s], ""), helloID.ReplaceAllString(s.reply, ""), "%s%s", s.text, describe(steps))
	}
	require.Equal(r.t, stored, r.relay.stored(), describe(steps))
	c.close()
}

// runWithFault reports whether the client has noticed the fault.
func (r *meaningRun) runWithFault(f fault) (noticed bool) {
	steps, c, isFaulty := r.generate(&f), r.connect(), false
	model := &meaningModel{t: r.t, relay: r.relay, steps: steps, asked: askedState{user: "default"}}
	if f.login != "" {
		require.False(r.t, strings.HasPrefix(c.send(f.login).next(), "-"))
		model.apply(&step{text: f.login})
	}
	connected := r.play(c, steps, func() {
		switch n := r.IntN(10); {
		case n < 2 && isFaulty:
			r.heal()
			isFaulty = false
		case n < 3 && !isFaulty:
			f.begin(r)
			isFaulty = true
		case n < 6:
			r.advance(holdTime)
		}
	})
	r.heal()
	r.advance(2 * holdTime) // a request that the proxy still has must have run before the check
	if connected {
		require.Empty(r.t, strings.ReplaceAll(string(c.in), invalidateAll, ""), "a reply without a request%s", describe(steps))
	}
	c.close()
	model.check()
	return slices.ContainsFunc(steps, func(s *step) bool {
		return strings.HasPrefix(s.text, "INCR") && strings.HasPrefix(s.reply, "-") && !strings.HasPrefix(s.reply, "-ERR Can't execute")
	})
}

func describe(steps []*step) string {
	var text strings.Builder
	for i, s := range steps {
		if i > 1 && s.reply == steps[i-1].reply && s.reply == steps[i-2].reply && strings.HasPrefix(s.text, "INCR") && !s.endsBatch {
			continue
		}
		fmt.Fprintf(&text, "\n%-40.40s %.100q", s.text, s.reply)
		if s.endsBatch {
			fmt.Fprintf(&text, "\n(waits; the watched key changes: %v)", s.changesKey)
		}
	}
	return text.String()
}
