package testbed

import (
	"errors"
	"maps"
	"strconv"
	"strings"
	"time"
)

// MoveSlot moves a slot of a Redis Cluster with its keys to another node, as redis-cli --cluster reshard does it.
// masters are all that are told whose it is.
func MoveSlot(slot int, from, to *Redis, masters []*Redis) error {
	var failed error
	do := func(r *Redis, args ...string) (texts []string) {
		if failed == nil {
			v, err := r.Do(args...)
			failed = err
			texts = append(Texts(v), v.Str)
		}
		return texts
	}
	number := strconv.Itoa(slot)
	source, target := do(from, "CLUSTER", "MYID"), do(to, "CLUSTER", "MYID")
	if failed != nil {
		return failed
	}
	if err := Until(time.Minute, func() error { return sameEpochs(masters) }); err != nil {
		return err
	}
	do(to, "CLUSTER", "SETSLOT", number, "IMPORTING", source[0])
	do(from, "CLUSTER", "SETSLOT", number, "MIGRATING", target[0])
	for failed == nil {
		keys := do(from, "CLUSTER", "GETKEYSINSLOT", number, "10")
		if len(keys) < 2 {
			break
		}
		do(from, append([]string{"MIGRATE", to.Host, strconv.Itoa(to.Port), "", "0", "60000", "KEYS"}, keys[:len(keys)-1]...)...)
	}
	do(to, "CLUSTER", "SETSLOT", number, "NODE", target[0])
	do(from, "CLUSTER", "SETSLOT", number, "NODE", target[0])
	for _, r := range masters {
		if r != to && r != from {
			do(r, "CLUSTER", "SETSLOT", number, "NODE", target[0])
		}
	}
	return failed
}

// sameEpochs checks that the nodes know each other's config epochs. The target of a migration takes
// the next epoch that it knows of, and loses the slot again if the source already has that one.
func sameEpochs(masters []*Redis) error {
	var first map[string]string
	for _, r := range masters {
		v, err := r.Do("CLUSTER", "NODES")
		if err != nil {
			return err
		}
		epochs := map[string]string{}
		for line := range strings.Lines(v.Str) {
			if fields := strings.Fields(line); len(fields) > 8 { // it has slots
				epochs[fields[0]] = fields[6]
			}
		}
		if first == nil {
			first = epochs
		} else if !maps.Equal(first, epochs) {
			return errors.New(r.Name + " and " + masters[0].Name + " know different config epochs")
		}
	}
	return nil
}

// TakeOver has a replica of a Redis Cluster become the master in the place of another node, by a planned failover, which loses
// nothing, and waits until that follows it.
func TakeOver(replica, master *Redis, patience time.Duration) error {
	return Until(patience, func() error { // it is refused while the link is not there, and gives up after 5 s
		if replica.IsMaster() == nil {
			return master.Follows(replica.Addr())
		}
		_, err := replica.Do("CLUSTER", "FAILOVER")
		return errors.Join(err, errors.New(replica.Name+" is no master yet"))
	})
}
