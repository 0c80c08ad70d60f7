package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/sim"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

// twins are a master M with the replicas T and R, twice at the same addresses:
// redis-server, and what the simulator makes of it.
type twins struct {
	t       *testing.T
	world   *sim.World
	real    map[string]*testbed.Redis
	waiting []waiting
}

// waiting is a command that has no answer yet.
type waiting struct {
	text string
	real *testbed.Client
	sim  *resp.Value
}

func newTwins(t *testing.T) *twins {
	bed := fixture.Bed(t)
	tw := &twins{t: t, world: sim.New(sim.Options{}), real: map[string]*testbed.Redis{}}
	for _, name := range []string{"M", "T", "R"} {
		// A ping to the replicas would be something that they have to acknowledge.
		r, err := bed.Redis(name, testbed.RedisOptions{Master: tw.real["M"], Lines: []string{"repl-ping-replica-period 3600"}})
		require.NoError(t, err)
		tw.real[name] = r
		o := sim.InstanceOptions{Addr: sim.Addr{IP: r.Host, Port: r.Port}, Group: "m"}
		if name != "M" {
			o.Master = tw.twin("M").Addr()
		}
		tw.world.AddInstance(o).Save()
	}
	return tw
}

func (tw *twins) twin(name string) *sim.Instance {
	r := tw.real[name]
	return tw.world.Instance(sim.Addr{IP: r.Host, Port: r.Port})
}

// step does a line of the script: a name and a command for both, or a word for
// what happens to both.
func (tw *twins) step(line string) {
	who, rest, _ := strings.Cut(line, " ")
	switch who {
	case "stop":
		tw.real[rest].Signal(syscall.SIGSTOP)
		tw.twin(rest).Pause()
	case "resume":
		tw.real[rest].Signal(syscall.SIGCONT)
		tw.twin(rest).Resume()
	case "restart":
		tw.restart(rest, sim.SavedData)
	case "empty":
		tw.restart(rest, sim.NoData)
	case "settled":
		tw.settled()
	case "answered":
		tw.answered()
	default:
		var args []string
		for word := range strings.FieldsSeq(rest) {
			if r := tw.real[word]; r != nil {
				args = append(args, r.Host, strconv.Itoa(r.Port))
			} else {
				args = append(args, word)
			}
		}
		tw.ask(line, who, args)
	}
}

// restart kills both and starts them again, with the snapshot that a replica has
// kept of its first synchronisation, or without.
func (tw *twins) restart(name string, data sim.Data) {
	r, s := tw.real[name], tw.twin(name)
	r.Kill()
	if data == sim.NoData {
		require.NoError(tw.t, os.Remove(filepath.Join(filepath.Dir(r.Conf), "dump.rdb")))
	}
	require.NoError(tw.t, r.Up())
	s.Crash()
	s.StartWith(data)
}

// ask gives both a command. Their answers are the same, or both have to wait, or
// neither says anything.
func (tw *twins) ask(line, who string, args []string) {
	w := waiting{text: line, sim: new(resp.Value)}
	answered := false
	tw.twin(who).Ask(func(v resp.Value) { *w.sim, answered = v, true }, args...)
	var err error
	w.real, err = tw.real[who].Dial()
	require.NoError(tw.t, err)
	tw.t.Cleanup(func() { w.real.Close() })
	require.NoError(tw.t, w.real.Send(args...))
	switch {
	case !answered:
		tw.waiting = append(tw.waiting, w)
		fixture.Until(tw.t, 10*time.Second, func() error {
			v, err := tw.real[who].Do("INFO", "clients")
			if n := reply.InfoFields(v.Str)["blocked_clients"]; err == nil && n != strconv.Itoa(len(tw.waiting)) {
				err = fmt.Errorf("%s: %s clients wait, in the simulator %d", line, n, len(tw.waiting))
			}
			return err
		})
	case w.sim.Kind == resp.None:
		require.NoError(tw.t, w.real.Send("PING"))
		require.Equal(tw.t, "PONG", w.answer(), line)
	default:
		require.Equal(tw.t, text(*w.sim), w.answer(), line)
	}
}

// answer is what redis-server says next.
func (w waiting) answer() string {
	v, err := w.real.Receive()
	if err != nil {
		return err.Error()
	}
	return text(v)
}

func text(v resp.Value) string {
	if v.Kind == resp.Integer {
		return strconv.FormatInt(v.Int, 10)
	}
	return v.Str
}

// answered: both have now answered all that had to wait, alike.
func (tw *twins) answered() {
	require.NotEmpty(tw.t, tw.waiting)
	for _, w := range tw.waiting {
		require.Equal(tw.t, text(*w.sim), w.answer(), w.text)
	}
	tw.waiting = nil
}

// settled lets a while pass in the simulator, and waits till the processes say the
// same.
func (tw *twins) settled() {
	tw.world.Run(3 * time.Second)
	want := tw.state(func(name string) string { return tw.twin(name).Command("INFO").Str })
	fixture.Until(tw.t, 20*time.Second, func() error {
		got := tw.state(func(name string) string {
			if !tw.twin(name).Up() || tw.twin(name).Command("PING").Kind == resp.None {
				return ""
			}
			v, _ := tw.real[name].Do("INFO")
			return v.Str
		})
		if got != want {
			return fmt.Errorf("redis-server:\n%s\nsimulated:\n%s", got, want)
		}
		return nil
	})
}

// state is what the three say of replication: which replicas have acknowledged
// all, and their data sets, named A, B, … in order.
func (tw *twins) state(info func(name string) string) string {
	var out strings.Builder
	seen := []string{strings.Repeat("0", 40)}
	data := func(id string) string {
		if !slices.Contains(seen, id) {
			seen = append(seen, id)
		}
		return string(rune('@' + slices.Index(seen, id)))
	}
	for _, name := range []string{"M", "T", "R"} {
		f := reply.InfoFields(info(name))
		if len(f) == 0 {
			continue
		}
		fmt.Fprint(&out, name)
		for _, key := range []string{"role", "master_port", "master_link_status", "master_failover_state", "connected_slaves"} {
			fmt.Fprint(&out, " ", f[key])
		}
		var replicas []string
		for k := range 3 {
			line, offset, _ := strings.Cut(f[fmt.Sprint("slave", k)], ",offset=")
			offset, _, _ = strings.Cut(offset, ",")
			replicas = append(replicas, fmt.Sprint(line, offset == f["master_repl_offset"]))
		}
		slices.Sort(replicas)
		fmt.Fprintln(&out, replicas, data(f["master_replid"]), data(f["master_replid2"]))
	}
	return out.String()
}

// The simulated instance hands over as redis-server does, and says the same.
func TestSimulatedFailoverIsThatOfRedis(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"errors": `
			M FAILOVER TIMEOUT 0
			M FAILOVER TIMEOUT x
			M FAILOVER TIMEOUT
			M FAILOVER TIMEOUT 5 TIMEOUT 6
			M FAILOVER TIMEOUT 0 nonsense
			M FAILOVER nonsense TIMEOUT 0
			M FAILOVER ABORT
			M FAILOVER ABORT now
			M FAILOVER TO localhost
			M FAILOVER TO localhost 017
			M FAILOVER TO localhost 17
			M FAILOVER TO T TO R
			M FAILOVER FORCE
			M FAILOVER FORCE FORCE
			M FAILOVER TO T FORCE
			M FAILOVER TO localhost 17 FORCE
			T FAILOVER
			T FAILOVER TO R
			T FAILOVER TIMEOUT 0
			T FAILOVER ABORT
			M REPLCONF GETACK
			M REPLCONF GETACK *
			T REPLCONF GETACK *
			settled`,
		"hands over": `
			M SET key 1
			settled
			M FAILOVER TO T TIMEOUT 60000
			T REPLCONF GETACK *
			settled
			M SET key 2
			T SET key 3
			T FAILOVER TO M TIMEOUT 60000
			settled
			M SET key 4`,
		"the target hangs before it has all": `
			M SET key 1
			settled
			stop T
			M SET key 2
			M FAILOVER TO T TIMEOUT 60000
			M SET key 3
			M PUBLISH news 1
			settled
			M PING
			M SLAVEOF NO ONE
			M SLAVEOF R
			M FAILOVER
			M FAILOVER TIMEOUT 0
			M FAILOVER TO R
			M FAILOVER ABORT
			settled
			answered
			M FAILOVER TO T TIMEOUT 100
			settled
			M SET key 4
			M FAILOVER TO T TIMEOUT 100 FORCE
			settled
			M SET key 5
			M FAILOVER ABORT
			resume T
			settled`,
		"the target hangs when it has all": `
			M SET key 1
			settled
			stop T
			M FAILOVER TO T TIMEOUT 100
			settled
			M SET key 2
			M PUBLISH news 1
			M SLAVEOF R
			M FAILOVER
			M FAILOVER ABORT
			settled
			answered
			M SET key 3
			resume T
			settled`,
		"the target comes back without data": `
			M SET key 1
			settled
			stop T
			M FAILOVER TO T
			settled
			M PUBLISH news 1
			empty T
			settled
			answered
			M SET key 2`,
		"the target comes back with old data": `
			M SET key 1
			settled
			stop T
			M FAILOVER TO T
			settled
			M PUBLISH news 1
			restart T
			settled
			answered
			M SET key 2`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tw := newTwins(t)
			tw.settled()
			for line := range strings.Lines(script) {
				if line = strings.TrimSpace(line); line != "" {
					tw.step(line)
				}
			}
		})
	}
}
