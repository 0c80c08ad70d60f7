package workload

import "gosentinel/internal/testkit/testbed"

// Losses is how a server's data differs from what it has acknowledged.
type Losses struct {
	Writes    int // that it lacks
	Deletions int // of orders and jobs that exist again
}

// Retire makes later operations use new items. Call it on each new connection if writes may have been
// lost, because overwriting or deleting their keys would hide that from Losses.
func (d *Data) Retire() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.slots)
	d.orders = nil
}

// Losses reads every item. The workload must have stopped.
func (d *Data) Losses(c *testbed.Client) (found Losses, err error) {
	acknowledged := d.Checkpoint()
	err = d.readAll(c, func(it *item, replies []string) error {
		version := acknowledged[it]
		switch {
		case it.check(replies, version, d.sentVersion(it)) == nil:
		case version == finished && (it.kind == order || it.kind == job):
			found.Deletions++
		default:
			found.Writes += it.writesBehind(replies, version)
		}
		return nil
	})
	return found, err
}

// writesBehind returns how many versions the replies are behind, or 1 if they match no version.
func (it *item) writesBehind(replies []string, acknowledged int) int {
	for behind := 1; behind <= acknowledged; behind++ {
		if it.kind.holds(it.key, acknowledged-behind, replies) {
			return behind
		}
	}
	return 1
}
