package trace

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
)

// crowd is a core with that many masters of two replicas and two peers each.
func crowd(b *testing.B, masters int) (*sentinel.Core, conf.State) {
	boot := conf.State{MyID: fmt.Sprintf("%040d", 1)}
	for m := range masters {
		f := &conf.Master{
			Name: fmt.Sprintf("m%d", m), Addr: conf.Endpoint{Host: "10.0.0.1", Port: 10000 + m},
			Options:        conf.Options{Quorum: 2, DownAfter: 5 * time.Second, FailoverTimeout: time.Minute, ParallelSyncs: 1},
			HasLeaderEpoch: true,
		}
		for k := range 2 {
			f.Replicas = append(f.Replicas, conf.Endpoint{Host: fmt.Sprintf("10.0.1.%d", k), Port: 10000 + m})
			f.Sentinels = append(f.Sentinels, conf.Peer{Addr: conf.Endpoint{Host: "10.0.2.1", Port: 26379 + k}, RunID: fmt.Sprintf("%040d", 2+k)})
		}
		boot.Masters = append(boot.Masters, f)
	}
	core, err := sentinel.New(sentinel.Stamp{}, boot, 1)
	require.NoError(b, err)
	return core, boot
}

// oneStep is one step of a core.
type oneStep struct {
	at sentinel.Stamp
	in sentinel.Input
	es []sentinel.Effect
}

// idler lets a core watch instances that are well.
type idler struct {
	r      *rand.Rand
	links  map[sentinel.LinkID]sentinel.Dial
	pubsub []sentinel.Dial
	next   []sentinel.Input
	steps  []oneStep
}

// idle is what goes on in a Sentinel with that many masters for so many
// seconds, after some more: INFO, PING and hellos, all answered, those of two
// peers on every instance, and their connections to us.
func idle(b *testing.B, masters, seconds int) []oneStep {
	core, _ := crowd(b, masters)
	d := idler{r: rand.New(rand.NewPCG(1, 2)), links: map[sentinel.LinkID]sentinel.Dial{}}
	now := sentinel.Stamp{Wall: 1e12}
	d.take(core.Start())
	const before = 12
	for now.Mono < time.Duration(before+seconds)*time.Second {
		if now.Mono >= core.NextDeadline() {
			d.step(core, now, sentinel.Tick{})
		}
		d.hellos(masters)
		waiting := d.next
		d.next = nil
		for _, in := range waiting {
			now.Mono += time.Duration(1000 + d.r.IntN(20000))
			d.step(core, now, in)
		}
		now.Mono += time.Millisecond
		now.Wall++
		if now.Mono < before*time.Second {
			d.steps = d.steps[:0]
		}
	}
	return d.steps
}

func (d *idler) step(core *sentinel.Core, now sentinel.Stamp, in sentinel.Input) {
	es := core.Step(now, in)
	d.steps = append(d.steps, oneStep{now, in, slices.Clone(es)})
	d.take(es)
}

// hellos are those of a millisecond: every two seconds two of each peer on
// each instance, and one of each peer to us for each master.
func (d *idler) hellos(masters int) {
	for _, to := range d.pubsub {
		if d.r.IntN(1000) == 0 {
			d.next = append(d.next, sentinel.Hello{Link: to.Link, Payload: d.hello(to.Addr.Port - 10000)})
		}
	}
	for range masters {
		if d.r.IntN(1000) == 0 {
			line := append([]byte("PUBLISH __sentinel__:hello "), d.hello(d.r.IntN(masters))...)
			d.next = append(d.next, request(int(d.r.Uint32()), string(line)))
		}
	}
}

func (d *idler) hello(master int) []byte {
	peer := d.r.IntN(2)
	return fmt.Appendf(nil, "10.0.2.1,%d,%040d,0,m%d,10.0.0.1,%d,0", 26379+peer, 2+peer, master, 10000+master)
}

func (d *idler) take(es []sentinel.Effect) {
	for _, e := range es {
		switch a := e.Action.(type) {
		case sentinel.Dial:
			d.links[a.Link] = a
			if a.PubSub {
				d.pubsub = append(d.pubsub, a)
			}
			d.next = append(d.next, sentinel.LinkUp{Link: a.Link})
		case *sentinel.Send:
			if a.Tag != 0 {
				d.next = append(d.next, sentinel.Answer{Tag: a.Tag, Value: d.answer(a)})
			}
		}
	}
}

func (d *idler) answer(a *sentinel.Send) resp.Value {
	switch a.Cmds[0][0] {
	case "PING":
		return resp.Status("PONG")
	case "INFO":
		to, role := d.links[a.Link].Addr, "role:master\r\nconnected_slaves:2\r\n"
		if to.Host != "10.0.0.1" {
			role = fmt.Sprintf("role:slave\r\nmaster_host:10.0.0.1\r\nmaster_port:%d\r\nmaster_link_status:up\r\nslave_priority:100\r\n", to.Port)
		} else {
			for k := range 2 {
				role += fmt.Sprintf("slave%d:ip=10.0.1.%d,port=%d,state=online,offset=%d,lag=0\r\n", k, k, to.Port, d.r.IntN(1e6))
			}
		}
		return resp.Str(fmt.Sprintf("# Server\r\nrun_id:%040d\r\n%s%s", a.Link, info(d.r, 190), role))
	}
	return resp.Int(3)
}

// What recording costs: of each step of an idle Sentinel, and of the state with
// which a file begins. 2026-11-27, two shared cores of an EPYC: 0.25 us and
// 40 bytes per step with 300 masters.
func BenchmarkRecorder(b *testing.B) {
	for _, masters := range []int{1, 300} {
		b.Run(fmt.Sprintf("masters=%d", masters), func(b *testing.B) {
			steps := idle(b, masters, 20)
			core, boot := crowd(b, masters)
			r := NewRecorder(core, steps[0].at, boot, 1, Options{Path: filepath.Join(b.TempDir(), "x"), Size: 1 << 40})
			defer r.Close()
			b.ReportAllocs()
			i, bytes := 0, 1<<40-r.room
			for b.Loop() {
				if i == len(steps) {
					i = 0
				}
				r.note(steps[i].at, steps[i].in, steps[i].es, "")
				i++
			}
			require.False(b, r.broken)
			b.ReportMetric(float64(1<<40-r.room-bytes)/float64(b.N), "bytes/step")
		})
	}
	b.Run("state/masters=300", func(b *testing.B) {
		core, _ := crowd(b, 300)
		var state []byte
		for b.Loop() {
			var err error
			state, err = saveState(core, nil)
			require.NoError(b, err)
		}
		b.ReportMetric(float64(len(state)), "bytes")
	})
}
