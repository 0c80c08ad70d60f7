package differential

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"gosentinel/internal/testkit/testbed"
)

// apply uses the roles from the start of the run. A plan's later steps therefore aim at both nodes of the shard.
func (c *shardedCluster) apply(s step) error {
	aim := c.shards[0]
	hosts := map[target][]*host{masterHost: {aim.master.host}, shardHosts: {aim.master.host, aim.replica.host}, allHosts: c.hosts}[s.target]
	switch s.verb {
	case lag:
		return aim.lag(s.duration)
	case fullSync:
		return aim.forceFullSync()
	case rewrite:
		return aim.forceRewrite()
	case crash:
		return aim.master.crash()
	case restart:
		aim.master.host.terminate(aim.master.service)
	case reboot:
		return c.reboot(hosts, s.duration)
	case cutPower:
		return c.cutPower(hosts, s.duration)
	case loseHost:
		return powerOff(hosts)
	case fillDisk:
		return c.fillDisk(aim.master, s.duration)
	case wait:
		time.Sleep(s.duration)
	default:
		return fmt.Errorf("unknown step %v", s)
	}
	return nil
}

var clientPort = regexp.MustCompile(` addr=[\d.]+:(\d+) `)

// lag drops the data on the present replication connection. Acknowledgements, resets and new connections pass.
func (s *shard) lag(lasts time.Duration) error {
	// An IP packet with only TCP options has at most 80 bytes, and one with a TLS record has more.
	const rules = `table ip lag {
set ports { type inet_service; flags timeout; elements = { %s timeout %dms }; }
chain input { type filter hook input priority 0; ip saddr %s tcp sport %d tcp dport @ports meta length > 80 drop; }
}`
	replicas, err := s.master.do("CLIENT", "LIST", "TYPE", "replica")
	if err != nil {
		return err
	}
	port := clientPort.FindStringSubmatch(replicas.Str)
	if port == nil {
		return errors.New("the master has no replica")
	}
	var nftErr error
	err = s.replica.host.Within(func() {
		_, nftErr = nft(fmt.Sprintf(rules, port[1], lasts.Milliseconds(), s.master.host.IP, s.master.port()))
	})
	if err != nil || nftErr != nil {
		return errors.Join(err, nftErr)
	}
	return poll(lasts/2, func() error {
		info, err := s.replica.info()
		if err == nil && info.Number("master_last_io_seconds_ago") < 1 {
			return errors.New("the replica still receives its master's writes")
		}
		return err
	})
}

// forceFullSync overflows the replica's output buffer and the backlog with a burst of writes. It returns when
// the master has accepted the request for a full sync.
func (s *shard) forceFullSync() error {
	const burst = "for i = 1, 32 do redis.call('SET', KEYS[1], string.rep('x', 65536)) end return redis.call('DEL', KEYS[1])"
	before, err := s.master.info()
	if err != nil {
		return err
	}
	smallBuffers := map[string]string{"repl-backlog-size": "256kb", "client-output-buffer-limit": "replica 512kb 0 0"}
	return s.master.withSettings(smallBuffers, func() error {
		if err := s.master.run("EVAL", burst, "1", s.hashTag+"burst"); err != nil {
			return err
		}
		return poll(patience, func() error {
			now, err := s.master.info()
			if err == nil && now.Number("sync_full") == before.Number("sync_full") {
				return errors.New("the replica has not requested a full sync")
			}
			return err
		})
	})
}

// forceRewrite returns when the replica has its master's data in memory, and is rewriting its append-only file.
func (s *shard) forceRewrite() error {
	// The rewrite outlasts a restart of the master and the two waits around it.
	slow := map[string]string{"rdb-key-save-delay": saveDelay(4 * exposure)}
	fast := map[string]string{"rdb-key-save-delay": "0", "repl-diskless-sync-delay": "0"}
	return s.replica.withSettings(slow, func() error {
		return s.master.withSettings(fast, func() error {
			if err := s.forceFullSync(); err != nil {
				return err
			}
			if err := s.replica.await("master_link_status", "up"); err != nil {
				return err
			}
			// Valkey 9.1 needs no rewrite after a full sync, because it uses the received file as its base.
			if s.replica.has("aof_rewrite_in_progress", "1") != nil {
				if err := s.replica.run("BGREWRITEAOF"); err != nil {
					return err
				}
			}
			return s.replica.await("aof_rewrite_in_progress", "1")
		})
	})
}

// crash kills the server and its children, but not its supervisor.
func (n *node) crash() error {
	info, err := n.info()
	if err != nil {
		return err
	}
	killAll(testbed.SuspendTree(int(info.Number("process_id"))))
	return nil
}

// reboot returns when the clients write again, or have had the time to.
func (c *shardedCluster) reboot(hosts []*host, downtime time.Duration) error {
	if err := concurrently(hosts, (*host).shutDown); err != nil {
		return err
	}
	time.Sleep(downtime)
	if err := concurrently(hosts, (*host).boot); err != nil {
		return err
	}
	_ = poll(recoveryLimit, c.clientsWrite) // the outcome shows a failure
	return nil
}

func (c *shardedCluster) cutPower(hosts []*host, downtime time.Duration) error {
	restored := time.Now().Add(downtime)
	if err := powerOff(hosts); err != nil {
		return err
	}
	for _, n := range c.nodes() {
		n.disconnect() // the next command would otherwise wait for its timeout
	}
	return concurrently(hosts, func(h *host) error {
		h.disk.Remount()
		if c.isPlain {
			if err := trimZeroTails(h.disk.Dir); err != nil {
				return err
			}
			h.disk.Sync()
		}
		time.Sleep(time.Until(restored))
		return h.boot()
	})
}

// trimZeroTails repairs the append-only files whose size has reached the disk before their last bytes.
// A plain server refuses to start with one, and that outage would hide any outage of the other side.
func trimZeroTails(disk string) error {
	files, err := filepath.Glob(disk + "/data/*/appendonlydir/*.incr.aof")
	for _, file := range files {
		err = errors.Join(err, editFile(file, func(text string) string { return strings.TrimRight(text, "\x00") }))
	}
	return err
}

var failedWrite = regexp.MustCompile(`(Error|Short write while) writing to the AOF file`)

func (c *shardedCluster) fillDisk(master *node, lasts time.Duration) error {
	master.host.fillDisk(lasts)
	if !failedWrite.MatchString(master.service.Tail(wholeLog)) {
		return fmt.Errorf("%s has logged no failed write", master.service.Name)
	}
	return nil
}
