package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/testkit/testbed"
	realistic "gosentinel/internal/testkit/workload"
	"gosentinel/internal/wire/resp"
)

const (
	clientsPerProxy = 4
	// meanPause between a client's requests keeps a group cheap enough to run many in parallel.
	meanPause = 60 * time.Millisecond
	// A key is replaced after this many operations or unknown outcomes, which bounds the checker's search.
	operationsPerKey = 48
	unknownsPerKey   = 4
	clientTimeout    = 10 * time.Second

	addScript = `redis.call('ZINCRBY', KEYS[1], 1, ARGV[1]) return redis.call('ZRANGE', KEYS[1], 0, -1, 'WITHSCORES')`
)

// workload is the clients of one group and their history.
type workload struct {
	proxies []string
	stop    func() // returns when every client has finished
	// application runs alongside the clients whose history is checked for linearizability.
	application *realistic.Application

	mu        sync.Mutex
	keys      [][]*operation // the history of each key; writes go to the last
	unknowns  int            // since the last key was started
	lastWrite []time.Time    // for each proxy, when the latest acknowledged write was sent
}

func startWorkload(proxies []string, seed uint64) *workload {
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	w := &workload{proxies: proxies, keys: make([][]*operation, 1), lastWrite: make([]time.Time, len(proxies))}
	var turn atomic.Int32
	connect := func() (*testbed.Client, error) {
		return testbed.Connector(proxies[int(turn.Add(1))%len(proxies)], clientTimeout)()
	}
	w.application = realistic.Start(connect, meanPause/2)
	w.stop = func() {
		cancel()
		w.application.Stop()
		clients.Wait()
	}
	for i := range clientsPerProxy * len(proxies) {
		clients.Go(func() { w.runClient(ctx, i%len(proxies), rand.New(rand.NewPCG(seed, uint64(i)))) })
	}
	return w
}

func (w *workload) runClient(ctx context.Context, proxy int, random *rand.Rand) {
	for ctx.Err() == nil {
		<-time.After(meanPause)
		c, err := testbed.Dial(w.proxies[proxy], "")
		if err != nil {
			continue
		}
		c.Timeout = clientTimeout
		for ctx.Err() == nil && w.sendPipeline(c, proxy, random) {
			<-time.After(time.Duration(random.Int64N(int64(2 * meanPause))))
		}
		c.Close()
	}
}

// sendPipeline runs one operation, or sometimes three. It reports whether c is still usable.
func (w *workload) sendPipeline(c *testbed.Client, proxy int, random *rand.Rand) bool {
	pipeline := []*operation{w.begin(proxy, random)}
	if random.IntN(6) == 0 {
		pipeline = append(pipeline, w.begin(proxy, random), w.begin(proxy, random))
	}
	var err error
	for _, o := range pipeline {
		for _, command := range o.commands() {
			if err == nil {
				err = c.Send(command...)
			}
		}
	}
	for _, o := range pipeline {
		if err == nil {
			err = o.receive(c)
		}
		w.finish(o, err)
	}
	return err == nil
}

// begin chooses an operation and adds it to the history.
func (w *workload) begin(proxy int, random *rand.Rand) *operation {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.keys[len(w.keys)-1]) >= operationsPerKey || w.unknowns >= unknownsPerKey {
		w.keys, w.unknowns = append(w.keys, nil), 0
	}
	key := len(w.keys) - 1
	actions := []action{write, write, read, read, transaction, script}
	if key%2 == 1 { // the other keys only grow, so that an unknown pop cannot hide a loss
		actions = append(actions, pop, pop, pop)
	}
	o := &operation{proxy: proxy, action: actions[random.IntN(len(actions))], call: time.Now(), outcome: unknown}
	switch {
	case o.action == read && random.IntN(4) == 0:
		key = max(0, key-1)
	case o.action != read && o.action != pop:
		o.adds = 1 << len(w.keys[key])
	}
	o.key = keyName(key)
	w.keys[key] = append(w.keys[key], o)
	return o
}

func keyName(key int) string { return "key" + strconv.Itoa(key) }

func (w *workload) finish(o *operation, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	o.end = time.Now()
	if err != nil {
		o.detail = err.Error()
		w.unknowns++
	}
	if o.outcome == acknowledged && o.adds != 0 && o.call.After(w.lastWrite[o.proxy]) {
		w.lastWrite[o.proxy] = o.call
	}
}

func (o *operation) commands() [][]string {
	member := fmt.Sprintf("%02d", bits.TrailingZeros64(uint64(o.adds)))
	add, list := []string{"ZINCRBY", o.key, "1", member}, []string{"ZRANGE", o.key, "0", "-1", "WITHSCORES"}
	switch o.action {
	case write:
		return [][]string{add}
	case transaction:
		return [][]string{{"MULTI"}, add, list, {"EXEC"}}
	case script:
		return [][]string{{"EVAL", addScript, "1", o.key, member}}
	case pop:
		return [][]string{{"BZPOPMIN", o.key, "0.2"}}
	}
	return [][]string{list}
}

// receive reads the replies to o's commands. It returns an error if the outcome stays unknown.
func (o *operation) receive(c *testbed.Client) error {
	var v resp.Value
	var err error
	for range o.commands() {
		v, err = c.Receive()
		if _, isReply := errors.AsType[testbed.ReplyError](err); err != nil && !isReply {
			return err
		}
	}
	if err != nil {
		o.outcome, o.detail = refused, err.Error()
		return nil
	}
	o.outcome = acknowledged
	if o.malformed = !o.decode(v); o.malformed {
		o.detail = fmt.Sprintf("%+v", v)
	}
	return nil
}

// decode sets o's result and reports whether the reply is well-formed.
func (o *operation) decode(v resp.Value) bool {
	pairs := testbed.Texts(v)
	switch {
	case o.action == write:
		return v.Str == "1"
	case o.action == transaction:
		if len(pairs) != 2 || pairs[0] != "1" {
			return false
		}
		pairs = testbed.Texts(v.Elems[1])
	case o.action == pop && len(pairs) > 0:
		pairs = pairs[1:] // the key
	}
	for pair := range slices.Chunk(pairs, 2) {
		member, err := strconv.ParseUint(pair[0], 10, 6)
		if err != nil || len(pair) != 2 || pair[1] != "1" {
			return false
		}
		o.result |= 1 << member
	}
	return true
}

// servedSince returns nil if each proxy has acknowledged a write that was sent after a time.
func (w *workload) servedSince(since time.Time) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for proxy, last := range w.lastWrite {
		if last.Before(since) {
			return fmt.Errorf("proxy%d has acknowledged no write since %s", proxy+1, last.Format(clockFormat))
		}
	}
	return nil
}

// readBack ends the history of each key with a read. The clients must have stopped.
func (w *workload) readBack() error {
	key := 0
	return testbed.Until(2*patience, func() error {
		c, err := testbed.Dial(w.proxies[0], "")
		if err != nil {
			return err
		}
		defer c.Close()
		for ; key < len(w.keys); key++ {
			o := &operation{key: keyName(key), action: read, call: time.Now()}
			if err := errors.Join(c.Send(o.commands()[0]...), o.receive(c)); err != nil || o.outcome != acknowledged {
				return errors.Join(fmt.Errorf("cannot read %s: %s", o.key, o.detail), err)
			}
			o.end = time.Now()
			w.keys[key] = append(w.keys[key], o)
		}
		return nil
	})
}

// longestOutage is the longest time between two acknowledged writes. The clients must have stopped.
func (w *workload) longestOutage() (longest time.Duration, from time.Time) {
	var times []time.Time
	for _, o := range slices.Concat(w.keys...) {
		if o.outcome == acknowledged && o.adds != 0 {
			times = append(times, o.end)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	for i := 1; i < len(times); i++ {
		if gap := times[i].Sub(times[i-1]); gap > longest {
			longest, from = gap, times[i-1]
		}
	}
	return longest, from
}
