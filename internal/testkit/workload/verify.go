package workload

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"gosentinel/internal/testkit/testbed"
)

// ErrWrongData is wrapped by the errors that show lost, repeated or damaged data. Any other error
// means that the data could not be read.
var ErrWrongData = errors.New("wrong data")

// itemsPerRead keeps each read transaction far below a client's timeout.
const itemsPerRead = 100

// Checkpoint is the acknowledged version of each item at one moment. The zero value is an empty group.
type Checkpoint map[*item]int

// Checkpoint returns the present state.
func (d *Data) Checkpoint() Checkpoint {
	d.mu.Lock()
	defer d.mu.Unlock()
	point := make(Checkpoint, len(d.items))
	for _, it := range d.items {
		point[it] = it.acknowledged
	}
	return point
}

// Verify checks that a group has every acknowledged write exactly once. It ignores other keys. The workload
// may continue meanwhile. It repeats a read that fails on a new connection, but not one that shows wrong data.
func (d *Data) Verify(connect func() (*testbed.Client, error), patience time.Duration) error {
	return d.verify(connect, d.Checkpoint, patience)
}

func (d *Data) verify(connect func() (*testbed.Client, error), oldest func() Checkpoint, patience time.Duration) error {
	var wrong error
	err := testbed.Until(patience, func() error {
		c, err := connect()
		if err != nil {
			return err
		}
		defer c.Close()
		err = d.check(c, oldest(), d.sentVersion)
		if errors.Is(err, ErrWrongData) {
			wrong = err
			return nil
		}
		return err
	})
	d.mu.Lock()
	defer d.mu.Unlock()
	return errors.Join(err, wrong, d.violation)
}

// Holds checks that a server has the writes up to a checkpoint, and none of the later ones.
func (d *Data) Holds(c *testbed.Client, point Checkpoint) error {
	return d.check(c, point, func(it *item) int { return point[it] })
}

func (d *Data) sentVersion(it *item) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return it.sent
}

// check reads every item. Each must have a version from oldest to newest, which is called after the read.
func (d *Data) check(c *testbed.Client, oldest Checkpoint, newest func(*item) int) error {
	return d.readAll(c, func(it *item, replies []string) error { return it.check(replies, oldest[it], newest(it)) })
}

// readAll calls visit with the replies for each item, until it returns an error.
func (d *Data) readAll(c *testbed.Client, visit func(it *item, replies []string) error) error {
	d.mu.Lock()
	items := slices.Clip(d.items)
	d.mu.Unlock()
	for _, database := range []int{0, setting.database} {
		selected := slices.DeleteFunc(slices.Clone(items), func(it *item) bool { return it.kind.database != database })
		for page := range slices.Chunk(selected, itemsPerRead) {
			replies, err := read(c, database, page)
			if err != nil {
				return err
			}
			for k, it := range page {
				err = visit(it, replies[k])
				if err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// read returns the replies for each item. A transaction keeps a write from falling between them.
func read(c *testbed.Client, database int, items []*item) ([][]string, error) {
	var body commands
	for _, it := range items {
		body = append(body, it.kind.read(it.key)...)
	}
	v, err := inDatabase(c, database, transaction(body...))
	if err != nil {
		return nil, err
	}
	replies, next := make([][]string, len(items)), 0
	for k, it := range items {
		for range it.kind.read(it.key) {
			replies[k] = append(replies[k], flatten(v.Elems[next]))
			next++
		}
	}
	return replies, nil
}

func (it *item) check(replies []string, oldest, newest int) error {
	for version := oldest; version <= newest; version++ {
		if it.kind.holds(it.key, version, replies) {
			return nil
		}
	}
	return fmt.Errorf("%w: %s has %.80q after %d acknowledged writes of %d sent", ErrWrongData, it.key, replies, oldest, newest)
}
