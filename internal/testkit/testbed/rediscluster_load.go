package testbed

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// Load writes to every node of a RedisCluster as if it were the master of its
// shard, and remembers who acknowledged what, and when. So it sees a new master as
// soon as that serves, and an old one for as long as it does.
type Load struct {
	cluster *RedisCluster
	writers map[*Node]*Writer
}

// Load starts to write, each writer with a pause between two writes, and waits
// until every shard has taken some. Only one is to run at a time.
func (c *RedisCluster) Load(pause time.Duration) (*Load, error) {
	c.loads++
	l := &Load{cluster: c, writers: map[*Node]*Writer{}}
	for _, n := range c.Nodes {
		l.writers[n] = StartWriter(WriterOptions{
			Key:            fmt.Sprintf("{%s}%s:%d:", c.Tag(n.Shard), n.Name, c.loads),
			KeyPerWrite:    true,
			Connect:        n.dialForLoad,
			KeepConnection: func(err error) bool { return Attempt{Err: err}.Refused() },
			Pace:           pause,
			FixedRate:      true,
		})
	}
	err := Until(startPatience, l.allShardsAccept)
	if err != nil {
		l.End()
		return nil, err
	}
	return l, nil
}

// allShardsAccept returns nil if each shard has a node that accepts writes. Unlike Steady, it does
// not limit their latency, which depends on how busy the machine is.
func (l *Load) allShardsAccept() error {
	for shard := range l.cluster.Shards() {
		if !slices.ContainsFunc(l.cluster.Shard(shard), l.accepts) {
			return fmt.Errorf("no node of shard %d has accepted every write for %v", shard, steadyFor)
		}
	}
	return nil
}

// accepts reports whether a node's latest acknowledgements span steadyFor without a failure between them.
func (l *Load) accepts(n *Node) bool {
	acks := l.acknowledged(n, time.Time{})
	for k := len(acks) - 2; k >= 0; k-- {
		if acks[k].Number+1 != acks[k+1].Number {
			return false
		}
		if acks[len(acks)-1].End.Sub(acks[k].End) >= steadyFor {
			return true
		}
	}
	return false
}

// dialForLoad returns a connection that outlasts a pause of the node, because a node that resumes
// executes and acknowledges the write that it had received.
func (n *Node) dialForLoad() (*Client, error) {
	c, err := n.Dial()
	if err != nil {
		return nil, err
	}
	c.Timeout = time.Hour
	return c, nil
}

// End ends all writers. It may be called again.
func (l *Load) End() {
	var stopping sync.WaitGroup
	for _, w := range l.writers {
		stopping.Go(w.Abort)
	}
	stopping.Wait()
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
	for _, n := range nodes {
		for _, a := range l.acknowledged(n, since) {
			all = append(all, a.End)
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
		return acks[len(acks)-1].End.Sub(from)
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
			begin, end := x[0].End, x[len(x)-1].End
			if y[0].End.After(begin) {
				begin = y[0].End
			}
			if last := y[len(y)-1].End; last.Before(end) {
				end = last
			}
			twice = max(twice, end.Sub(begin))
		}
	}
	return twice
}

func (l *Load) span(n *Node, from, to time.Time) []Attempt {
	acks := l.acknowledged(n, from)
	end, _ := slices.BinarySearchFunc(acks, to, compareEnd)
	return acks[:end]
}

func (l *Load) acknowledged(n *Node, since time.Time) []Attempt {
	w := l.writers[n]
	if w == nil {
		return nil // the node was added after the load started
	}
	return w.AcknowledgedSince(since)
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
	acks := l.acknowledged(n, since)
	if len(acks) == 0 {
		return 0, nil
	}
	lost, err := l.writers[n].lostKeys(c, acks)
	return len(lost), err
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
