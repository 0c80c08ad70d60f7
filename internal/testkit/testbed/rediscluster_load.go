package testbed

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// existsKeys is how many keys one EXISTS asks for.
const existsKeys = 1000

// Load writes to every node of a RedisCluster as if it were the master of its
// shard, and remembers who acknowledged what, and when. So it sees a new master as
// soon as that serves, and an old one for as long as it does.
type Load struct {
	cluster *RedisCluster
	number  int // of this load, as its keys are its own
	writers []*nodeWriter
	once    sync.Once
	stop    chan struct{}
	ended   sync.WaitGroup
}

// nodeWriter sets one new key after the other at one node.
type nodeWriter struct {
	node *Node

	mu     sync.Mutex
	client *Client
	ended  bool
	acks   []ack
}

// ack is an acknowledged write.
type ack struct {
	number int
	at     time.Time
}

// Load starts to write, each writer with a pause between two writes, and waits
// until every shard has taken some. Only one is to run at a time.
func (c *RedisCluster) Load(pause time.Duration) (*Load, error) {
	c.loads++
	l := &Load{cluster: c, number: c.loads, stop: make(chan struct{})}
	for _, n := range c.Nodes {
		w := &nodeWriter{node: n}
		l.writers = append(l.writers, w)
		l.ended.Go(func() { w.run(l, pause) })
	}
	if err := l.Steady(startPatience); err != nil {
		l.End()
		return nil, err
	}
	return l, nil
}

// key is key number n of the writer at a node.
func (l *Load) key(node *Node, n int) string {
	return fmt.Sprintf("{%s}%s:%d:%d", l.cluster.Tag(node.Shard), node.Name, l.number, n)
}

func (w *nodeWriter) run(l *Load, pause time.Duration) {
	tick := time.NewTicker(pause)
	defer tick.Stop()
	for n := 0; ; n++ {
		if c := w.connected(); c != nil {
			if _, err := c.Do("SET", l.key(w.node, n), "1"); err == nil {
				w.mu.Lock()
				w.acks = append(w.acks, ack{n, time.Now()})
				w.mu.Unlock()
			}
		}
		select {
		case <-l.stop:
			return
		case <-tick.C:
		}
	}
}

// connected is the connection to the node, made anew if it broke; nil if there is
// none to be had. It waits for an answer until the load ends: a node that hangs
// executes what it had received when it goes on.
func (w *nodeWriter) connected() *Client {
	w.mu.Lock()
	old := w.client
	w.mu.Unlock()
	if old != nil && !old.broken {
		return old
	}
	c, err := w.node.Dial()
	w.mu.Lock()
	defer w.mu.Unlock()
	if old != nil {
		old.Close()
	}
	w.client = nil
	if err != nil {
		return nil
	}
	if w.ended {
		c.Close()
		return nil
	}
	c.Timeout = time.Hour
	w.client = c
	return c
}

// End ends all writers. It may be called again.
func (l *Load) End() {
	l.once.Do(func() { close(l.stop) })
	for _, w := range l.writers {
		w.mu.Lock()
		w.ended = true
		if w.client != nil {
			w.client.Close()
		}
		w.mu.Unlock()
	}
	l.ended.Wait()
}

// steadyFor is for how long a shard has to take writes without a gap to be called
// steady. A cluster that has just come back may stop once more: its nodes do not
// all learn at the same time that it is whole.
const steadyFor = 300 * time.Millisecond

// gapLeast is what counts as a gap between two writes.
const gapLeast = 100 * time.Millisecond

// Steady waits until every shard takes writes, and goes on to.
func (l *Load) Steady(patience time.Duration) error {
	var groups [][]*Node
	for shard := range l.cluster.Shards() {
		groups = append(groups, l.cluster.Shard(shard))
	}
	return l.SteadyAt(patience, groups...)
}

// SteadyAt is Steady for some nodes: one of each group takes writes.
func (l *Load) SteadyAt(patience time.Duration, groups ...[]*Node) error {
	begin := time.Now()
	return Until(patience, func() error {
		for _, nodes := range groups {
			s := l.ServedAt(nodes, begin)
			if s.Writes < 5 || time.Since(s.last) > gapLeast || s.last.Sub(s.back) < steadyFor {
				return fmt.Errorf("%s and its replicas have taken %d writes, the last %v ago", nodes[0].Name, s.Writes, time.Since(s.last).Round(time.Millisecond))
			}
		}
		return nil
	})
}

// Served is what clients got from a shard since some moment.
type Served struct {
	Writes   int           // acknowledged, by whichever node
	Gap      time.Duration // the longest between two of them
	Writable time.Duration // from that moment to the end of the last gap of 100 ms or more; 0 if there was none

	back, last time.Time // the first write after the last gap, and the newest
}

// Served looks at the writes since a moment. That must have been while the shard was
// served.
func (l *Load) Served(shard int, since time.Time) Served {
	return l.ServedAt(l.cluster.Shard(shard), since)
}

// ServedAt is Served for some nodes of a shard.
func (l *Load) ServedAt(nodes []*Node, since time.Time) (s Served) {
	var all []time.Time
	for _, w := range l.of(nodes) {
		for _, a := range w.since(since) {
			all = append(all, a.at)
		}
	}
	slices.SortFunc(all, time.Time.Compare)
	s.Writes, s.back, s.last = len(all), since, since
	for _, at := range all {
		gap := at.Sub(s.last)
		s.Gap = max(s.Gap, gap)
		if gap >= gapLeast {
			s.back, s.Writable = at, at.Sub(since)
		}
		s.last = at
	}
	return s
}

// Taken is how many writes a node has acknowledged since a moment.
func (l *Load) Taken(n *Node, since time.Time) int { return len(l.span(n, since, time.Now())) }

// Last is how long after from a node acknowledged its last write before to; 0 if it
// took none.
func (l *Load) Last(n *Node, from, to time.Time) time.Duration {
	if acks := l.span(n, from, to); len(acks) > 0 {
		return acks[len(acks)-1].at.Sub(from)
	}
	return 0
}

// Twice is for how long, in a span of time, both some nodes of a shard and some others
// of it took writes.
func (l *Load) Twice(some, others []*Node, from, to time.Time) (twice time.Duration) {
	for _, a := range some {
		for _, b := range others {
			x, y := l.span(a, from, to), l.span(b, from, to)
			if len(x) == 0 || len(y) == 0 {
				continue
			}
			begin, end := x[0].at, x[len(x)-1].at
			if y[0].at.After(begin) {
				begin = y[0].at
			}
			if last := y[len(y)-1].at; last.Before(end) {
				end = last
			}
			twice = max(twice, end.Sub(begin))
		}
	}
	return twice
}

func (l *Load) span(n *Node, from, to time.Time) []ack {
	for _, w := range l.writers {
		if w.node == n {
			acks := w.since(from)
			return acks[:len(acks)-len(w.since(to))]
		}
	}
	return nil
}

// Lost is how many writes that a node acknowledged since a moment the present
// owner of its shard does not have. The load must have ended.
func (l *Load) Lost(n *Node, since time.Time) (int, error) {
	m, err := l.cluster.Owner(n.Shard)
	if err != nil {
		return 0, err
	}
	c, err := m.Dial()
	if err != nil {
		return 0, err
	}
	defer c.Close()
	lost := 0
	for _, w := range l.writers {
		if w.node != n {
			continue
		}
		for part := range slices.Chunk(w.since(since), existsKeys) {
			words := []string{"EXISTS"}
			for _, a := range part {
				words = append(words, l.key(n, a.number))
			}
			v, err := c.Do(words...)
			if err != nil {
				return 0, err
			}
			lost += len(part) - int(v.Int)
		}
	}
	return lost, nil
}

// LostOf is Lost for all nodes of a shard.
func (l *Load) LostOf(shard int, since time.Time) (sum int, err error) {
	for _, n := range l.cluster.Shard(shard) {
		lost, err := l.Lost(n, since)
		if err != nil {
			return 0, err
		}
		sum += lost
	}
	return sum, nil
}

func (l *Load) of(nodes []*Node) (some []*nodeWriter) {
	for _, w := range l.writers {
		if slices.Contains(nodes, w.node) {
			some = append(some, w)
		}
	}
	return some
}

// since are the writes that were acknowledged at t or later.
func (w *nodeWriter) since(t time.Time) []ack {
	w.mu.Lock()
	defer w.mu.Unlock()
	i, _ := slices.BinarySearchFunc(w.acks, t, func(a ack, t time.Time) int { return a.at.Compare(t) })
	return w.acks[i:len(w.acks):len(w.acks)]
}
