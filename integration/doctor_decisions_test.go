package integration

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// decide is repair for fixes that need a decision: it first enables their commented-out commands.
func (o *operator) decide(want string, args ...string) {
	o.t.Helper()
	fixes := o.finds(want, want, args...)
	require.Contains(o.t, fixes, "\n#   ")
	o.paste(strings.ReplaceAll(fixes, "\n#   ", "\n"))
}

var downtime = regexp.MustCompile(`(s-down-time|last-hello-message)\r\n\$\d+\r\n(\d+)`)

// agingRelay forwards a port to a Sentinel. In the replies, a node that has been down for longer
// than FORGET requires has been down for two hours, so that doctor reports it as stale.
func agingRelay(t *testing.T, port int, s *testbed.Sentinel) {
	age := func(field []byte) []byte {
		m := downtime.FindSubmatch(field)
		if ms, _ := strconv.Atoi(string(m[2])); ms < 33_000 {
			return field
		}
		return fmt.Appendf(nil, "%s\r\n$7\r\n7200000", m[1])
	}
	forwardReplies := func(client, server net.Conn) {
		defer client.Close()
		var pending []byte
		for chunk := make([]byte, 64<<10); ; {
			n, err := server.Read(chunk)
			if err != nil {
				return
			}
			for pending = append(pending, chunk[:n]...); ; pending = pending[n:] {
				if _, n, err = resp.Decode(pending, resp.ReplyLimits()); err != nil {
					break
				}
				_, _ = client.Write(downtime.ReplaceAllFunc(pending[:n], age))
			}
		}
	}
	listener := must(net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port)))
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", s.Addr())
			if err != nil {
				client.Close()
				continue
			}
			go func() { _, _ = io.Copy(server, client); server.Close() }()
			go forwardReplies(client, server)
		}
	}()
}

// The fixes for a replica and a Sentinel that were decommissioned: FORGET on gosentinel, and RESET
// on Redis Sentinel.
//
// Rule: O-74.
func TestDoctorFixesStaleEntries(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	for check, replicas := range map[string]int{"stale-replicas": 1, "stale-sentinels": 2} {
		t.Run(check, func(t *testing.T) {
			t.Parallel()
			bed := fixture.Bed(t)
			master := must(bed.Redis("redis1", testbed.RedisOptions{}))
			kept, removed := must(bed.Redis("redis2", testbed.RedisOptions{Master: master})), must(bed.Redis("redis3", testbed.RedisOptions{Master: master}))
			var sentinels []*testbed.Sentinel
			o := &operator{t: t}
			for i, kind := range []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Original, testbed.Ours} {
				port := bed.Port()
				s := must(bed.Sentinel(fmt.Sprint("sentinel", i+1), testbed.SentinelOptions{Kind: kind, Lines: []string{
					fmt.Sprint("sentinel announce-port ", port), fmt.Sprintf("sentinel monitor m[1]* %s %d 2", master.Host, master.Port), "sentinel down-after-milliseconds m[1]* 3000",
				}}))
				agingRelay(t, port, s)
				if sentinels = append(sentinels, s); i == 0 {
					o.options = []string{"-p", strconv.Itoa(port)}
				}
			}
			allSee := func(replicas int) {
				for _, s := range sentinels {
					fixture.Until(t, time.Minute, func() error { return s.Sees("m[1]*", replicas, len(sentinels)-1) })
				}
			}
			allSee(2)
			if check == "stale-replicas" {
				removed.Kill()
			} else {
				sentinels[3].Kill()
				sentinels = sentinels[:3]
			}

			var fixes string
			fixture.Until(t, 2*time.Minute, func() error {
				if fixes = o.finds(check, check); strings.Count(fixes, "redis-cli ") < len(sentinels) {
					return fmt.Errorf("the entry is not yet stale on every Sentinel:\n%s", fixes)
				}
				return nil
			})
			require.Contains(t, fixes, "SENTINEL RESET")
			o.paste(fixes)
			o.finds("", check)
			allSee(replicas)
			master.Kill()
			acceptsWrites(t, kept, removed)
		})
	}
}

// The fixes for a chained replica, a replica that announces another port, and a master that
// would restart empty.
//
// Rule: O-74.
func TestDoctorFixesReplicas(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	systemd := must(net.ListenPacket("unixgram", filepath.Join(bed.Dir, "notify")))
	defer systemd.Close()
	master := must(bed.Redis("redis1", testbed.RedisOptions{Lines: []string{"supervised systemd"}, Wrapper: []string{"env", "NOTIFY_SOCKET=" + systemd.LocalAddr().String()}}))
	chained, renamed := must(bed.Redis("redis2", testbed.RedisOptions{Master: master})), must(bed.Redis("redis3", testbed.RedisOptions{Master: master}))
	s := must(bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{
		fmt.Sprintf("sentinel monitor mm %s %d 1", master.Host, master.Port), "sentinel down-after-milliseconds mm 3000",
	}}))
	fixture.Until(t, time.Minute, func() error { return s.Sees("mm", 2, 0) })
	send(t, chained, fmt.Sprintf("REPLICAOF %s %d", renamed.Host, renamed.Port))
	send(t, renamed, fmt.Sprint("CONFIG SET replica-announce-port ", bed.Port()))
	send(t, renamed, "CLIENT KILL TYPE master")

	o := operatorOf(t, s)
	const checks = "announced-replica,cascade,empty-restart"
	o.repair(checks)
	o.finds("", checks)
	require.NoError(t, chained.Follows(master.Addr()))
	master.Kill()
	acceptsWrites(t, chained, renamed)
}

// The commented-out fixes for an instance that is monitored under two names, and for a quorum that
// a lone Sentinel cannot reach.
//
// Rule: O-74.
func TestDoctorFixesThatNeedADecision(t *testing.T) {
	t.Parallel()
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{Kinds: []testbed.Kind{testbed.Ours}, DownAfter: 3 * time.Second})
	s, o := c.Sentinels[0], operatorOf(t, c.Sentinels[0])
	must(s.Do("SENTINEL", "MONITOR", "twin", c.Redis[1].Host, strconv.Itoa(c.Redis[1].Port), "1"))
	must(s.Do("SENTINEL", "SET", "mm", "quorum", "2"))
	const checks = "crossed-masters,quorum-setting"
	o.decide(checks)
	o.finds("", checks)
	c.Redis[0].Kill()
	acceptsWrites(t, c.Redis[1:]...)
}

// The commented-out fixes of synchronous mode, down to the forced failover.
//
// Rule: O-74, O-124.
func TestDoctorFixesSynchronousGroup(t *testing.T) {
	t.Parallel()
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: 3 * time.Second, Lines: []string{"#gosentinel sync-replicas mm 2"}})
	for _, r := range c.Redis {
		send(t, r, "CONFIG SET maxmemory 100mb")
		send(t, r, "CONFIG SET maxmemory-policy allkeys-lru")
	}
	o := operatorOf(t, c.Sentinels[0])
	const checks = "sync-eviction,sync-replicas,sync-restart"
	o.decide(checks)
	o.finds("", checks+",sync-state")

	c.Redis[0].Kill()
	c.Redis[1].Kill()
	fixture.Until(t, time.Minute, func() error {
		if _, fixes := o.doctor("--check", "sync-state"); !strings.Contains(fixes, "FORCE") {
			return fmt.Errorf("doctor does not offer a forced failover:\n%s", fixes)
		}
		return nil
	})
	o.decide("sync-state")
	acceptsWrites(t, c.Redis[2])
}

// The fix for Sentinels that have different names for a shard.
//
// Rule: O-74.
func TestDoctorFixesShardNames(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	fixture.Needs(t, bed.HasNetwork(), "a loopback network")
	c, err := bed.RedisCluster(testbed.RedisClusterOptions{Kinds: []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Ours}, NodeTimeout: 3 * time.Second, DownAfter: 3 * time.Second})
	t.Cleanup(c.Events.Close)
	require.NoError(t, err)
	names := must(c.Names())
	fixture.Until(t, time.Minute, func() error { return c.Sees(names) })
	master, replica := c.Shard(0)[0], c.Shard(0)[1]
	// The third Sentinel names the shard by another node.
	for i, label := range [][]string{{master.Addr(), "first"}, nil, {replica.Addr(), "other"}} {
		if label != nil {
			must(c.Sentinels[i].Do("SENTINEL", "SET", c.Name, "gosentinel-cluster-shard", label[0], label[1]))
		}
	}
	o := operatorOf(t, c.Sentinels[0])
	operatorOf(t, c.Sentinels[2]).sees(c.Name+"/other", "status")
	o.sees(c.Name+"/first", "status")
	o.repair("disagree-settings")
	o.finds("", "disagree-settings")

	names[0] = c.Name + "/first"
	fixture.Until(t, 2*time.Minute, func() error { return c.Sees(names) })
	master.Kill()
	fixture.Until(t, time.Minute, replica.IsMaster)
}

// The fixes for a command that the servers have renamed, and for the replica that Sentinel could
// not reconfigure because of that.
//
// Rule: O-74.
func TestDoctorFixesRenamedCommandAndSecondMaster(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	lines := []string{"rename-command SLAVEOF follow"}
	master := must(bed.Redis("redis1", testbed.RedisOptions{Lines: lines}))
	replica := must(bed.Redis("redis2", testbed.RedisOptions{Master: master, Lines: lines}))
	s := must(bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{
		fmt.Sprintf("sentinel monitor mm %s %d 1", master.Host, master.Port), "sentinel down-after-milliseconds mm 3000",
	}}))
	fixture.Until(t, time.Minute, func() error { return s.Sees("mm", 1, 0) })
	o := operatorOf(t, s)

	send(t, replica, "REPLICAOF NO ONE")
	o.decide("two-masters")
	o.finds("", "two-masters")
	fixture.Until(t, time.Minute, func() error { return replica.Follows(master.Addr()) })

	o.env = []string{"RENAMED_SLAVEOF=follow"}
	o.decide("renamed-commands", "--config", s.Conf)
	o.finds("", "renamed-commands", "--config", s.Conf)
	master.Kill()
	acceptsWrites(t, replica)
}

// The fix for a Sentinel that monitors an unrelated server under the group's name.
//
// Rule: O-74.
func TestDoctorFixesAnOutdatedSentinel(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Replicas: 1, DownAfter: 3 * time.Second})
	unrelated, outdated := must(bed.Redis("unrelated", testbed.RedisOptions{})), c.Sentinels[2]
	must(outdated.Do("SENTINEL", "REMOVE", "mm"))
	must(outdated.Do("SENTINEL", "MONITOR", "mm", unrelated.Host, strconv.Itoa(unrelated.Port), "2"))

	o := operatorOf(t, c.Sentinels[0])
	const checks = "disagree-master,disagree-settings"
	o.decide(checks)
	o.finds("", checks)
	fixture.Until(t, time.Minute, func() error { return outdated.Sees("mm", 1, 2) })
	c.Redis[0].Kill()
	acceptsWrites(t, c.Redis[1])
}

// The fix for a Sentinel that lacks the password of a cluster's nodes.
//
// Rule: O-74.
func TestDoctorFixesAnUnknownCluster(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	nodes := must(bed.Sharded(1))
	for _, node := range nodes {
		send(t, node, "CONFIG SET masterauth secret")
		send(t, node, "CONFIG SET requirepass secret")
		node.Pass = "secret"
	}
	s := must(bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{
		fmt.Sprintf("#gosentinel cluster app %s %d 1", nodes[0].Host, nodes[0].Port),
	}}))
	o := operatorOf(t, s)
	o.env = []string{"AUTH_PASS=secret"}
	o.decide("cluster-unknown")
	o.finds("", "cluster-unknown")
	fixture.Until(t, time.Minute, func() error {
		// A cluster on one host is degraded, so status counts no master as ready.
		_, out, _ := invoke(t, s, "status")
		if strings.Count(out, "up, ready to fail over") != 3 {
			return fmt.Errorf("not every shard can fail over: %s", out)
		}
		return nil
	})
	nodes[0].Kill()
	fixture.Until(t, time.Minute, nodes[3].IsMaster)
	o.sees(nodes[3].Addr(), "status")
}

// The commented-out fix for decommissioned peers that were most of the group.
//
// Rule: O-74.
func TestDoctorFixesAStaleMajority(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Quorum: 1, DownAfter: 3 * time.Second})
	port := bed.Port()
	agingRelay(t, port, c.Sentinels[0])
	c.Sentinels[1].Kill()
	c.Sentinels[2].Kill()

	o := &operator{t: t, options: []string{"-p", strconv.Itoa(port)}}
	o.sees("or 1 after removal", "doctor", "--check", "stale-sentinels")
	o.decide("stale-sentinels")
	o.finds("", "stale-sentinels")
	c.Redis[0].Kill()
	acceptsWrites(t, c.Redis[1:]...)
}

// The fix for a Sentinel that denies its peers SENTINEL SYNC.
//
// Rule: O-74, O-124.
func TestDoctorFixesSynchronousPeers(t *testing.T) {
	t.Parallel()
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: 3 * time.Second, Lines: []string{"#gosentinel sync-replicas mm 1"}})
	o := operatorOf(t, c.Sentinels[0])
	o.finds("", "sync-state")
	must(c.Sentinels[2].Do("ACL", "SETUSER", "default", "-sentinel|sync"))
	o.repair("sync-peers")
	o.finds("", "sync-peers,sync-state")
	c.Redis[0].Kill()
	acceptsWrites(t, c.Redis[1:]...)
}

// The fixes for two settings that lose data on Valkey: in a full sync, and in the replay of a transaction.
//
// Rule: O-74, O-124, M-14.
func TestDoctorFixesSettingsThatLoseData(t *testing.T) {
	t.Parallel()
	bed := fixture.BedOf(t, fixture.Server(t, "valkey"))
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{DownAfter: 3 * time.Second, Lines: []string{"#gosentinel sync-replicas mm 1"}})
	o := operatorOf(t, c.Sentinels[0])
	o.finds("", "sync-state")
	send(t, c.Redis[1], "CONFIG SET repl-diskless-load flush-before-load")
	o.repair("sync-diskless-load")
	o.finds("", "sync-diskless-load")

	for _, s := range c.Sentinels {
		must(s.Do("SENTINEL", "SET", "mm", "gosentinel-sync-replicas", "0"))
	}
	for _, r := range c.Redis {
		send(t, r, "ACL SETUSER admin on >admin ~* &* +@all")
	}
	send(t, c.Redis[2], "CONFIG SET appendonly yes")
	send(t, c.Redis[2], "ACL SETUSER default -set")
	o.env = []string{"REDISCLI_INSTANCE_AUTH=admin"}
	o.decide("aof-replay-acl", "--instance-user", "admin")
	o.finds("", "aof-replay-acl", "--instance-user", "admin")
}
