package conformance

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// deployment is a topology's servers, with what a proxy needs to serve them.
type deployment struct {
	profile
	servers  []*testbed.Redis
	options  []string
	readOnly bool
	proxies  []string // addresses
	readers  []string // addresses of their read-only endpoints
	// change performs the switchover of a round.
	change func(round uint64) error
	// demoted is when each node last lost its role in a failover.
	demoted map[*testbed.Redis]time.Time
}

// The hash tags, and their slots. The first two are in different shards, as are the second and third.
var (
	allTags   = []string{"{b}", "{a}", "{c}", "{f}"}
	allSlots  = []int{3300, 15495, 7365, 3168}
	shardTags = []string{"{b}", "{f}"} // both in the first shard
)

const (
	nodeTimeout     = 5 * time.Second
	resubscribeTime = time.Second // that a proxy may take after a server has disconnected it
)

// serverLines configure the reference and the servers behind the proxy alike.
func serverLines() []string {
	lines := []string{"notify-keyspace-events K$", "hz 100"} // short blocking timeouts end on time
	for _, u := range users {
		lines = append(lines, fmt.Sprintf("user %s on >secret %s", u.name, u.rules))
	}
	return lines
}

func sentinelMaster(t *testing.T, bed *testbed.Bed) *deployment {
	master, err := bed.Redis("redis1", testbed.RedisOptions{Lines: serverLines()})
	require.NoError(t, err)
	replica, err := bed.Redis("redis2", testbed.RedisOptions{Lines: serverLines(), Master: master})
	require.NoError(t, err)
	fixture.Until(t, *patience, func() error { return replica.Follows(master.Addr()) })
	sentinel, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{
		fmt.Sprintf("sentinel monitor mm %s %d 1", master.Host, master.Port), "sentinel down-after-milliseconds mm 60000",
	}})
	require.NoError(t, err)
	c := &testbed.Cluster{Name: "mm", Redis: []*testbed.Redis{master, replica}, Sentinels: []*testbed.Sentinel{sentinel}}
	require.NoError(t, c.Settle(*patience))
	d := &deployment{profile: profile{tags: allTags}, servers: c.Redis, options: []string{"--master", "mm", "--sentinel", sentinel.Addr()}}
	renameClient := func(name string) error {
		_, err := sentinel.Do("SENTINEL", "SET", "mm", "rename-command", "CLIENT", name)
		return err
	}
	d.change = func(uint64) error {
		old, err := c.Master()
		if err = errors.Join(err, renameClient("CLIENT")); err != nil {
			return err
		}
		disconnection := "Disconnecting the clients of " + old.Addr()
		earlier := strings.Count(sentinel.Tail(1<<20), disconnection)
		// The Sentinel refuses until it has seen the former master as a replica.
		if err := testbed.Until(*patience, func() error {
			_, err := sentinel.Do("SENTINEL", "FAILOVER", "mm", "COORDINATED", "TIMEOUT", "20000")
			return err
		}); err != nil {
			return err
		}
		_, err = c.Agree(old, *patience)
		err = errors.Join(err, c.Settle(*patience))
		if d.readOnly {
			awaitSecondDisconnection(sentinel, disconnection, earlier)
			// The sessions' errors would cause further ones (B-735), during the next round.
			err = errors.Join(err, renameClient("DISABLED"))
			<-time.After(resubscribeTime) // a client cannot observe when the proxy has restored its subscriptions
		}
		return err
	}
	return d
}

// awaitSecondDisconnection extends a switchover until the Sentinel has disconnected the clients of
// the former master again (B-734). The read-only endpoint uses that server by then.
func awaitSecondDisconnection(sentinel *testbed.Sentinel, line string, earlier int) {
	// The Sentinel omits the second disconnection if the first one was late, so a timeout is no failure.
	_ = testbed.Until(10*time.Second, func() error {
		if strings.Count(sentinel.Tail(1<<20), line) == earlier {
			return errors.New("the Sentinel has not disconnected the clients again")
		}
		return nil
	})
}

func readOnlyEndpoint(t *testing.T, bed *testbed.Bed) *deployment {
	d := sentinelMaster(t, bed)
	d.readOnly = true
	return d
}

func clusterNodes(t *testing.T, bed *testbed.Bed) *deployment {
	nodes, err := bed.Sharded(1, append(serverLines(), fmt.Sprint("cluster-node-timeout ", nodeTimeout.Milliseconds()), "cluster-allow-replica-migration no")...)
	require.NoError(t, err)
	return &deployment{profile: profile{clustered: true}, servers: nodes, demoted: map[*testbed.Redis]time.Time{}}
}

// failOver swaps the roles in a shard.
func (d *deployment) failOver(shard uint64) error {
	master, replica := d.servers[shard], d.servers[shard+3]
	if master.IsMaster() != nil {
		master, replica = replica, master
	}
	err := errors.Join(testbed.TakeOver(replica, master, *patience), d.agree())
	d.demoted[master] = time.Now()
	return err
}

// ready reports whether any master can be replaced. Redis Cluster votes against the same master
// only once in two node timeouts. The previous switchover has ended only when the read-only
// endpoints have moved from the master to its replica.
func (d *deployment) ready() error {
	for _, addr := range d.readers {
		if v, err := testbed.Do(addr, "", "ROLE"); err != nil || v.Elems[0].Str != "slave" {
			return fmt.Errorf("the read-only endpoint %s does not use the replica: %v", addr, err)
		}
	}
	for node, at := range d.demoted {
		if time.Since(at) < 2*nodeTimeout && node.IsMaster() == nil {
			return fmt.Errorf("%s was demoted too recently", node.Name)
		}
	}
	return nil
}

// agree waits until each slot in use has one owner in the view of all nodes.
func (d *deployment) agree() error {
	return testbed.Until(*patience, func() error {
		for _, tag := range allTags {
			owners := map[string]bool{}
			for _, node := range d.servers {
				owner := node.Addr()
				if _, err := node.Do("EXISTS", tag); err != nil {
					owner = movedTo.ReplaceAllString(err.Error(), "")
				}
				owners[owner] = true
			}
			if len(owners) > 1 {
				return fmt.Errorf("the nodes disagree on the owner of %s: %v", tag, owners)
			}
		}
		return nil
	})
}

var movedTo = regexp.MustCompile(`^MOVED \d+ `)

func oneShard(t *testing.T, bed *testbed.Bed) *deployment {
	d := clusterNodes(t, bed)
	d.tags, d.options = shardTags, []string{"--cluster-shard", d.servers[0].Addr()}
	d.change = func(uint64) error {
		err := d.failOver(0)
		for _, addr := range d.proxies { // the switchover ends when they have followed
			err = errors.Join(err, testbed.Until(*patience, func() error {
				_, err := testbed.Do(addr, "", "EXISTS", shardTags[0])
				return err
			}))
		}
		return err
	}
	return d
}

func wholeCluster(t *testing.T, bed *testbed.Bed) *deployment {
	d := clusterNodes(t, bed)
	d.tags, d.sharded, d.options = allTags, true, []string{"--cluster", d.servers[0].Addr()}
	d.change = func(round uint64) error {
		if round%2 == 0 {
			return d.failOver(round / 2 % 3)
		}
		return d.migrate(int(round / 2 % 4))
	}
	return d
}

// migrate moves the slot of a hash tag to the next master.
func (d *deployment) migrate(tag int) error {
	masters := d.masters()
	for i, from := range masters {
		if _, err := from.Do("EXISTS", allTags[tag]); err == nil {
			return errors.Join(testbed.MoveSlot(allSlots[tag], from, masters[(i+1)%len(masters)], masters), d.agree())
		}
	}
	return fmt.Errorf("no master serves slot %d", allSlots[tag])
}

func (d *deployment) masters() (masters []*testbed.Redis) {
	for _, r := range d.servers {
		if r.IsMaster() == nil {
			masters = append(masters, r)
		}
	}
	return masters
}

var replicationOffset = regexp.MustCompile(`master_repl_offset:(\d+)`)

// catchUp waits until both servers have reached the offset of the one that is ahead now.
func (d *deployment) catchUp() error {
	goal := -1
	return testbed.Until(*patience, func() error {
		var offsets [2]int
		for i, r := range d.servers {
			info, err := r.Do("INFO", "replication")
			if err != nil {
				return err
			}
			offsets[i], _ = strconv.Atoi(replicationOffset.FindStringSubmatch(info.Str)[1])
		}
		if goal < 0 {
			goal = max(offsets[0], offsets[1])
		}
		if min(offsets[0], offsets[1]) < goal {
			return fmt.Errorf("the replication offsets %v have not reached %d", offsets, goal)
		}
		return nil
	})
}

// proxy starts a proxy whose requests wait for at most hold.
func (d *deployment) proxy(t *testing.T, bed *testbed.Bed, threads int, hold time.Duration) subject {
	address := func() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(bed.Port())) }
	main, readOnly := address(), address()
	d.proxies = append(d.proxies, main)
	sub := subject{profile: d.profile, catchUp: d.catchUp, dial: func() (*link, error) { return dial(main) }}
	sub.release, sub.impatient = bed.Programs.Release, hold < time.Second
	sub.masters = func() (addrs []string, err error) {
		for _, r := range d.masters() {
			addrs = append(addrs, r.Addr())
		}
		return addrs, nil
	}
	options := append([]string{"--threads", strconv.Itoa(threads), "--hold", strconv.FormatInt(hold.Milliseconds(), 10)}, d.options...)
	if d.readOnly {
		options, d.readers = append(options, "--read-only-listen", readOnly), append(d.readers, readOnly)
		sub.dialReadOnly = func() (*link, error) { return dial(readOnly) }
	}
	fixture.ProxyWith(t, bed, fmt.Sprintf("proxy-%d-threads-hold-%v", threads, hold), main, options...)
	for _, tag := range d.tags {
		fixture.Until(t, *patience, func() error {
			_, err := testbed.Do(main, "", "SET", "ready"+tag, "1")
			return err
		})
	}
	return sub
}
