package workload

import (
	"fmt"
	"strconv"
	"sync"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

const (
	// Round is how many operations use every kind of data once, except the large values.
	Round = 14
	// Cycle is how many operations fill the job queue and then drain it. Each cycle writes one large value.
	Cycle = 250
	// drainFrom is the operation of each cycle from which the workers take jobs.
	drainFrom = 150
	// documents is the number of large values.
	documents = 3
	// blockSeconds is how long a worker waits for a job. It is below the clients' usual timeout of 1 s.
	blockSeconds = "0.2"
)

// item is a part of the data whose keys only change together.
type item struct {
	kind *kind
	key  string
	// sent and acknowledged are versions. They differ during a write, and after one that has failed.
	sent, acknowledged int
}

// slot names an item that is written repeatedly.
type slot struct {
	kind   *kind
	number int
}

// Data is what the workload has written to one group. Use New.
type Data struct {
	hashTag string // begins every key

	mu        sync.Mutex
	steps     int
	items     []*item
	slots     map[slot]*item
	orders    []*item          // that have yet to be deleted, oldest first
	jobs      map[string]*item // that no worker has received, by key
	violation error
}

// New returns the data of an empty group.
func New() *Data { return &Data{slots: map[slot]*item{}, jobs: map[string]*item{}} }

// NewInSlot is New for a Redis Cluster. Every key begins with a hash tag, such as "{a}", and is in database 0.
func NewInSlot(hashTag string) *Data {
	d := New()
	d.hashTag = hashTag
	return d
}

// Steps returns the number of operations that have begun.
func (d *Data) Steps() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.steps
}

// Step runs the next operation and, while the queue is being drained, one job. After an error,
// continue on a new connection.
func (d *Data) Step(c *testbed.Client) error {
	err := d.produce(c)
	if err != nil || !d.draining() {
		return err
	}
	return d.work(c, "LMOVE", d.hashTag+queueKey, d.hashTag+processingKey, "RIGHT", "LEFT")
}

// Run calls Step n times.
func (d *Data) Run(c *testbed.Client, n int) error {
	for range n {
		err := d.Step(c)
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *Data) draining() bool { return d.Steps()%Cycle > drainFrom }

func (d *Data) produce(c *testbed.Client) error {
	d.mu.Lock()
	next := d.choose(d.steps)
	d.steps++
	next.sent++
	version := next.sent
	d.mu.Unlock()
	return d.write(c, next, version)
}

// choose returns the item that an operation writes.
func (d *Data) choose(step int) *item {
	if step%Cycle == Round {
		return d.reuse(slot{document, step / Cycle % documents})
	}
	k := [Round]*kind{order, multi, job, script, lock, profile, order, job, stream, setting, session, job, lock, nil}[step%Round]
	switch k {
	case nil:
		return d.oldestOrder()
	case order:
		added := d.add(order)
		d.orders = append(d.orders, added)
		return added
	case job:
		added := d.add(job)
		d.jobs[added.key] = added
		return added
	case setting:
		if d.hashTag != "" {
			return d.reuse(slot{profile, 1}) // a cluster has no second database
		}
	case lock:
		return d.add(lock) // a new key, so that no later write keeps it from expiring
	}
	return d.reuse(slot{kind: k})
}

func (d *Data) add(k *kind) *item {
	added := &item{kind: k, key: fmt.Sprintf("%sworkload:%s:%d", d.hashTag, k.name, len(d.items))}
	d.items = append(d.items, added)
	return added
}

// reuse returns the item of a slot, or a new one if the outcome of its last write is unknown.
func (d *Data) reuse(s slot) *item {
	current := d.slots[s]
	if current == nil || current.sent != current.acknowledged {
		d.slots[s] = d.add(s.kind)
	}
	return d.slots[s]
}

// oldestOrder returns the order to delete, or a new one if none is known to exist.
func (d *Data) oldestOrder() *item {
	for len(d.orders) > 0 {
		oldest := d.orders[0]
		d.orders = d.orders[1:]
		if oldest.acknowledged == created {
			return oldest
		}
	}
	return d.add(order)
}

// work takes a job with the given command, and finishes it.
func (d *Data) work(c *testbed.Client, take ...string) error {
	v, err := c.Do(take...)
	if err != nil || v.Str == "" {
		return err
	}
	taken := d.claim(v.Str)
	if taken == nil {
		return nil
	}
	return d.write(c, taken, finished)
}

// claim returns the job that a worker has received, or nil if another one has received it before.
func (d *Data) claim(key string) *item {
	d.mu.Lock()
	defer d.mu.Unlock()
	taken := d.jobs[key]
	if taken == nil {
		d.violation = fmt.Errorf("%w: %s was delivered twice", ErrWrongData, key)
		return nil
	}
	delete(d.jobs, key)
	taken.acknowledged, taken.sent = created, finished
	return taken
}

func (d *Data) write(c *testbed.Client, it *item, version int) error {
	_, err := inDatabase(c, it.kind.database, it.kind.write(it.key, version))
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	// A worker can finish a job before its producer has the reply.
	it.acknowledged = max(it.acknowledged, version)
	return nil
}

// inDatabase runs a pipeline in a database, and leaves the connection in database 0.
func inDatabase(c *testbed.Client, database int, list commands) (resp.Value, error) {
	if database == 0 {
		return pipeline(c, list)
	}
	_, err := c.Do("SELECT", strconv.Itoa(database))
	if err != nil {
		return resp.Value{}, err
	}
	last, err := pipeline(c, list)
	if err != nil {
		return last, err
	}
	_, err = c.Do("SELECT", "0")
	return last, err
}

// pipeline returns the last reply, or the first error.
func pipeline(c *testbed.Client, list commands) (last resp.Value, err error) {
	err = c.SendAll(list)
	for range list {
		if err != nil {
			return last, err
		}
		last, err = c.Receive()
	}
	// The proxy aborts a transaction that a failover has interrupted, as a server does after WATCH.
	aborted := list[len(list)-1][0] == "EXEC" && len(last.Elems) == 0
	if err == nil && aborted {
		err = testbed.ReplyError("the transaction was aborted")
	}
	return last, err
}
