package differential

import (
	"fmt"
	"strings"
	"time"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
)

func (c *shardedCluster) startClients() {
	for k, s := range c.shards {
		route := toOtherShards
		if k == 0 {
			route = toTargetShard
		}
		name := fmt.Sprint("client-s", k+1)
		c.clients = append(c.clients, &client{name: name, route: route, Writer: c.startWorkload(name, s)})
	}
}

// startWorkload starts a cluster-aware client. It follows MOVED, and tries the shard's other node if one does not reply.
func (c *shardedCluster) startWorkload(name string, s *shard) *testbed.Writer {
	addr := s.master.addr()
	redirect := func(err error) {
		switch {
		case err == nil:
		case strings.HasPrefix(err.Error(), "MOVED "):
			addr = strings.Fields(err.Error())[2]
		case isErrorReply(err):
		case addr == s.master.addr():
			addr = s.replica.addr()
		default:
			addr = s.master.addr()
		}
	}
	connect := func() (*testbed.Client, error) {
		s.data.Retire()
		conn, err := c.dial(addr, "app", time.Second)
		redirect(err)
		return conn, err
	}
	write := func(conn *testbed.Client, _ int) (int, error) {
		err := s.data.Step(conn)
		redirect(err)
		if err != nil {
			return 0, err
		}
		return 1, nil
	}
	// Each retry costs a TLS handshake.
	return testbed.StartWriter(testbed.WriterOptions{Key: name, Connect: connect, Write: write, Pace: time.Second / writesPerSecond, RetryPace: pollPeriod / 2})
}

func (c *shardedCluster) measure(begin time.Time) (outcome, error) {
	observed := span{begin, time.Now()}
	c.stopClients()
	result := outcome{converged: c.converged() == nil, failovers: c.failovers()}
	for k, client := range c.clients {
		losses, err := c.shards[k].losses()
		if err != nil {
			return result, fmt.Errorf("read shard %d: %w", k+1, err)
		}
		d := &result.routes[client.route]
		d.lost += losses.Writes
		d.returned += losses.Deletions
		d.addPauses(pausesOf(client.AcknowledgedSince(begin), observed))
		result.hasClients[client.route] = true
	}
	return result, nil
}

// losses reads from the shard's master. A shard without one counts only as an outage that has not converged.
func (s *shard) losses() (losses workload.Losses, err error) {
	err = poll(patience, func() error {
		owner := s.owner()
		if owner == nil {
			return nil
		}
		err := owner.run("CONFIG", "SET", "cluster-allow-reads-when-down", "yes")
		if err != nil {
			return err
		}
		defer owner.disconnect() // an error leaves unread replies
		losses, err = s.data.Losses(owner.admin)
		return err
	})
	return losses, err
}
