package sentinel

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
)

// swarm is a Redis Cluster of many shards with two replicas each, whose nodes answer a Core.
type swarm struct {
	c      *Core
	now    Stamp
	text   string // what all say of it, but for who has answered
	nodes  map[string]int
	at     map[LinkID]int
	silent bool // every other master is
	mail   []letter
}

const swarmed = 3 // nodes of a shard, its master first

func newSwarm(tb testing.TB, shards int) *swarm {
	s := &swarm{now: Stamp{Mono: time.Hour, Wall: 1_700_000_000_000}, nodes: map[string]int{}, at: map[LinkID]int{}}
	var b strings.Builder
	for n := range shards * swarmed {
		shard, place := n/swarmed, n%swarmed
		ip, what := fmt.Sprintf("10.%d.%d.%d", place, shard/250, shard%250+1), "slave "+nodeID(shard*swarmed+1)
		s.nodes[ip] = n
		slots := ""
		if place == 0 {
			what, slots = "master -", fmt.Sprintf(" %d-%d", shard*16384/shards, (shard+1)*16384/shards-1)
		}
		fmt.Fprintf(&b, "%s %s:6379@16379 %s 0 0 %d connected%s\n", nodeID(n+1), ip, what, shard+1, slots)
	}
	s.text = b.String()
	boot := conf.State{MyID: testID, Port: 26379, LogLevel: "notice"}
	boot.Clusters = []*conf.Cluster{{Name: "drx", Seeds: []conf.Endpoint{{Host: "10.0.0.1", Port: 6379}}, Options: conf.DefaultOptions(1)}}
	boot.Clusters[0].DownAfter = 5 * time.Second
	var err error
	s.c, err = New(s.now, boot, 1)
	require.NoError(tb, err)
	s.take(s.c.Start())
	return s
}

func (s *swarm) isSilent(n int) bool { return s.silent && n%(2*swarmed) == 0 }

func (s *swarm) step(in Input) {
	s.take(s.c.Step(s.now, in))
}

func (s *swarm) post(in Input) { s.mail = append(s.mail, letter{s.now.Mono + crowdRTT, in}) }

func (s *swarm) take(es []Effect) {
	for _, e := range es {
		switch a := e.Action.(type) {
		case Dial:
			if s.at[a.Link] = s.nodes[a.Addr.IP]; !s.isSilent(s.at[a.Link]) {
				s.post(LinkUp{Link: a.Link, Local: "10.255.0.1"})
			}
		case *Send:
			if n := s.at[a.Link]; a.Tag != 0 && !s.isSilent(n) {
				s.post(Answer{Tag: a.Tag, Value: s.answer(n, strings.Join(a.Cmds[0], " "))})
			}
		case Persist:
			s.c.Durable()
			s.post(Persisted{Seq: a.Seq})
		}
	}
}

func (s *swarm) answer(n int, command string) resp.Value {
	switch command {
	case "PING":
		return resp.Status("PONG")
	case "INFO":
		role := "role:master\r\n"
		if n%swarmed > 0 {
			role = fmt.Sprintf("role:slave\r\nmaster_host:10.0.%d.%d\r\nmaster_port:6379\r\nmaster_link_status:up\r\nslave_repl_offset:1000\r\nslave_priority:100\r\n", n/swarmed/250, n/swarmed%250+1)
		}
		return resp.Str(fmt.Sprintf("run_id:%040d\r\nredis_mode:cluster\r\n%s", n, role))
	case "CLUSTER NODES":
		at := strings.Index(s.text, nodeID(n+1)+" 10.")
		at += strings.Index(s.text[at:], "@16379 ") + len("@16379 ")
		return resp.Str(s.text[:at] + "myself," + s.text[at:])
	case "INFO commandstats":
		return resp.Str("# Commandstats\r\n")
	case "CLUSTER INFO":
		return resp.Str("cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_current_epoch:500\r\n")
	case "CONFIG GET cluster-*":
		return resp.List(resp.Str("cluster-node-timeout"), resp.Str("15000"), resp.Str("cluster-require-full-coverage"), resp.Str("yes"))
	}
	return resp.OK
}

func (s *swarm) run(d time.Duration) {
	for end := s.now.Mono + d; ; {
		next := max(s.c.NextDeadline(), s.now.Mono+1)
		hasMail := len(s.mail) > 0 && s.mail[0].at <= next
		if hasMail {
			next = max(s.mail[0].at, s.now.Mono)
		}
		if next > end {
			return
		}
		s.now.Mono = next
		if !hasMail {
			s.step(Tick{})
			continue
		}
		in := s.mail[0].in
		s.mail = s.mail[1:]
		s.step(in)
	}
}

// cpuTime is the CPU time of this process, which other load on the machine does not inflate.
func cpuTime(tb testing.TB) time.Duration {
	var usage syscall.Rusage
	require.NoError(tb, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// cpuPerSecond runs the swarm for some simulated seconds and returns the CPU milliseconds that each took.
func (s *swarm) cpuPerSecond(tb testing.TB, seconds int) float64 {
	before := cpuTime(tb)
	s.run(time.Duration(seconds) * time.Second)
	return (cpuTime(tb) - before).Seconds() * 1000 / float64(seconds)
}

// BenchmarkShardsDown reports CPU time per simulated second: with all nodes healthy, in the worst second while half of
// the masters become unresponsive, and while they stay so. It includes the fake nodes and garbage collection.
//
// Rule: CL-11, CL-30.
func BenchmarkShardsDown(b *testing.B) {
	for _, shards := range []int{10, 30, 100, maxShards} {
		b.Run(fmt.Sprint(shards), func(b *testing.B) {
			s := newSwarm(b, shards)
			s.run(10 * time.Second)
			require.Len(b, s.c.clusters[0].shards, shards)
			idle, onset, steady := s.cpuPerSecond(b, 10), 0.0, 0.0
			s.silent = true
			for range 8 {
				onset = max(onset, s.cpuPerSecond(b, 1))
			}
			for b.Loop() {
				steady += s.cpuPerSecond(b, 1)
			}
			b.ReportMetric(idle, "idle-cpu-ms/s")
			b.ReportMetric(onset, "onset-cpu-ms/s")
			b.ReportMetric(steady/float64(b.N), "cpu-ms/s")
		})
	}
}
