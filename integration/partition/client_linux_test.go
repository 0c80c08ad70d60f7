package partition

import (
	"context"
	"errors"
	"strings"
	"time"

	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
)

// writeEvery is the pace of a client: 100 writes a second.
const writeEvery = 10 * time.Millisecond

// clientTimeout is how long a client waits for a connection or an answer.
const clientTimeout = 300 * time.Millisecond

// startClient starts an application on a host. It writes to the master that the Sentinels name,
// and queries them again after a failure.
func startClient(h *netns.Host, key string, sentinels []string) *testbed.Writer {
	connect := func() (c *testbed.Client, err error) {
		// A socket stays in the namespace in which it was created.
		enterErr := h.Within(func() {
			for _, s := range sentinels {
				c, err = testbed.DialMaster(s, masterName, clientTimeout)
				if err == nil {
					return
				}
			}
		})
		return c, errors.Join(enterErr, err)
	}
	return testbed.StartWriter(testbed.WriterOptions{Key: key, Connect: connect, KeepConnection: lacksReplicas, Pace: writeEvery, FixedRate: true})
}

// lacksReplicas reports whether the server is still a master, which may accept writes again.
func lacksReplicas(err error) bool {
	reply, isReply := errors.AsType[testbed.ReplyError](err)
	return isReply && strings.HasPrefix(string(reply), "NOREPLICAS")
}

// longestGap returns the longest time between two acknowledged writes, or from begin to the first one.
func longestGap(w *testbed.Writer, begin time.Time) time.Duration {
	acks := w.AcknowledgedSince(begin)
	if len(acks) == 0 {
		return 0
	}
	return testbed.LongestPause(acks, begin, acks[len(acks)-1].End)
}

// sample is what the watcher saw at worst.
type sample struct {
	masters int           // instances that were masters at once
	writing int           // masters that took writes at once
	two     time.Duration // how long more than one took writes
}

// watch asks all instances every few milliseconds until ctx ends, from where
// no cut is. The probe's own writes count for nothing.
func watch(ctx context.Context, instances []*testbed.Redis) sample {
	const every = 10 * time.Millisecond
	var worst sample
	conns := make([]*testbed.Client, len(instances))
	defer func() {
		for _, c := range conns {
			if c != nil {
				c.Close()
			}
		}
	}()
	tick := time.NewTicker(every)
	defer tick.Stop()
	last := time.Now()
	for {
		masters, writing := 0, 0
		for i, r := range instances {
			master, writes := probe(&conns[i], r)
			if master {
				masters++
			}
			if writes {
				writing++
			}
		}
		now := time.Now()
		worst.masters, worst.writing = max(worst.masters, masters), max(worst.writing, writing)
		if writing > 1 {
			worst.two += now.Sub(last)
		}
		last = now
		select {
		case <-ctx.Done():
			return worst
		case <-tick.C:
		}
	}
}

// probe asks one instance whether it is a master, and whether it takes writes.
func probe(conn **testbed.Client, r *testbed.Redis) (master, writes bool) {
	if *conn == nil {
		c, err := testbed.DialTimeout(r.Addr(), "", clientTimeout)
		if err != nil {
			return false, false
		}
		c.Timeout = clientTimeout
		*conn = c
	}
	v, err := (*conn).Do("ROLE")
	if err == nil {
		var role string
		role, _, _, err = testbed.ParseRole(v)
		master = role == "master"
	}
	if err == nil && master {
		_, err = (*conn).Do("SET", "probe", "1")
		writes = err == nil
		if _, refused := errors.AsType[testbed.ReplyError](err); refused {
			err = nil
		}
	}
	if err != nil {
		(*conn).Close()
		*conn = nil
	}
	return master, writes
}
