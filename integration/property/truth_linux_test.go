package property

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

const (
	samplePeriod = 250 * time.Millisecond
	// sampleTimeout keeps a stalled server from delaying the next sample beyond longestBlindness.
	sampleTimeout = time.Second
)

// probe is a running client. The sampler looks for its latest write on each server.
type probe struct {
	*testbed.Writer
	client
}

// history returns the client as the checker needs it.
func (p *probe) history() client {
	c := p.client
	if c.to.IsZero() {
		c.to = time.Now()
	}
	for _, write := range p.AcknowledgedSince(time.Time{}) {
		c.acks = append(c.acks, write.End)
	}
	return c
}

// truth records samples. Its methods are safe for concurrent use.
type truth struct {
	hosts []*site.Host
	conns [hosts]*testbed.Client // only for the sampler

	mu       sync.Mutex
	injected faults
	writers  []*testbed.Writer
	samples  []sample
}

// inject records a change of the faults. Call it before a fault begins and after its repair,
// so that no sample shows a better state than the group is in.
func (t *truth) inject(change func(*faults)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(&t.injected)
}

// follow makes a writer's acknowledged writes part of what an up-to-date server must have.
func (t *truth) follow(w *testbed.Writer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.writers = append(t.writers, w)
}

// since returns the samples from a time on. The caller must not change them.
func (t *truth) since(begin time.Time) []sample {
	t.mu.Lock()
	defer t.mu.Unlock()
	first, _ := slices.BinarySearchFunc(t.samples, begin, func(s sample, at time.Time) int { return s.at.Compare(at) })
	return slices.Clip(t.samples[first:])
}

// run takes samples until the context ends.
func (t *truth) run(ctx context.Context) {
	lastMaster := 0
	for ctx.Err() == nil {
		s := t.takeSample()
		var masters []int
		for host, server := range s.servers {
			if server.master {
				masters = append(masters, host)
			}
		}
		if len(masters) == 1 {
			lastMaster = masters[0]
		}
		s.lastMaster = lastMaster
		t.mu.Lock()
		t.samples = append(t.samples, s)
		t.mu.Unlock()
		time.Sleep(time.Until(s.at.Add(samplePeriod)))
	}
	for _, c := range t.conns {
		if c != nil {
			c.Close()
		}
	}
}

func (t *truth) takeSample() sample {
	t.mu.Lock()
	s := sample{at: time.Now(), faults: t.injected}
	// Replication keeps the order of writes, so the latest write of each writer stands for its earlier ones.
	var searches [][]string
	for _, w := range t.writers {
		writes := w.AcknowledgedSince(time.Time{})
		s.writes += len(writes)
		if len(writes) > 0 {
			searches = append(searches, []string{"LPOS", w.Key, strconv.Itoa(writes[len(writes)-1].Number), "RANK", "-1"})
		}
	}
	t.mu.Unlock()
	var queries sync.WaitGroup
	for host := range hosts {
		if !s.serverFrozen[host] {
			queries.Go(func() { s.servers[host] = t.query(host, searches) })
		}
	}
	queries.Wait()
	return s
}

// query returns a server's state.
func (t *truth) query(host int, searches [][]string) server {
	state, err := t.queryOnce(host, searches)
	// A role change closes the connections of a healthy server, so only a second failure shows that it is down.
	if err != nil && !os.IsTimeout(err) {
		state, err = t.queryOnce(host, searches)
	}
	state.stalled = os.IsTimeout(err)
	return state
}

func (t *truth) queryOnce(host int, searches [][]string) (server, error) {
	if t.conns[host] == nil {
		h := t.hosts[host]
		c, err := h.Dial(h.ServerAddr, "admin", sampleTimeout)
		if err != nil {
			return server{}, err
		}
		t.conns[host] = c
	}
	state, err := queryServer(t.conns[host], searches)
	if err != nil {
		t.conns[host].Close()
		t.conns[host] = nil
	}
	return state, err
}

func queryServer(c *testbed.Client, searches [][]string) (server, error) {
	err := c.SendAll(append([][]string{{"INFO", "replication"}}, searches...))
	if err != nil {
		return server{}, err
	}
	info, err := c.Receive()
	if err != nil {
		return server{}, err
	}
	state := server{master: reply.InfoFields(info.Str)["role"] == "master", upToDate: true}
	for range searches {
		position, err := c.Receive()
		if err != nil {
			return server{}, err
		}
		state.upToDate = state.upToDate && position.Kind == resp.Integer
	}
	return state, nil
}

// timeline lists the samples that differ from the one before.
func timeline(samples []sample) string {
	var text strings.Builder
	for k, s := range samples {
		if k == 0 || s.faults != samples[k-1].faults || s.servers != samples[k-1].servers {
			fmt.Fprintln(&text, s.at.Format(time.StampMilli), s)
		}
	}
	return text.String()
}

func (s sample) String() string {
	var words []string
	add := func(applies bool, word string) {
		if applies {
			words = append(words, word)
		}
	}
	add(s.maintenance, "maintenance")
	for host, server := range s.servers {
		words = append(words, fmt.Sprintf("| db%d:", host+1))
		add(server.master, "master")
		add(server.upToDate, "up-to-date")
		add(server.stalled, "stalled")
		add(s.serverFrozen[host], "frozen")
		add(s.sentinelDown[host], "no-sentinel")
		for other, cut := range s.cut[host] {
			add(cut, fmt.Sprint("cut-from-db", other+1))
		}
	}
	return strings.Join(words, " ")
}
