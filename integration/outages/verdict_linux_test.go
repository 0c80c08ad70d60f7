package outages

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/integration/systemd"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// observed is a group from init or a Redis Cluster, with its views.
type observed struct {
	*views
	site    *site.Site
	replica *site.Host // the last host, to which most faults happen
	disk    *disk.Disk // of that host, if it can stall
	cluster *testbed.RedisCluster
}

type condition struct {
	name  string
	cause func(*observed)
	want  verdict
}

func degraded(finding string) verdict {
	return verdict{finding, finding, []string{"Degraded " + finding}}
}

// Each deployment goes through its conditions in order.
//
// Rule: O-140, O-141, M-46.
func TestEveryViewGivesTheSameVerdict(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	healthy := verdict{}
	nothing := func(*observed) {}
	cache := []string{"maxmemory 8mb", "maxmemory-policy allkeys-lru"}
	for name, deployment := range map[string]struct {
		start      func(*testing.T) *observed
		conditions []condition
	}{
		"synchronous": {observeGroup(3, site.Options{}, false), []condition{
			{"changed configuration", (*observed).changeConfiguration, healthy},
			{"rolling restart", (*observed).restartEachHost, healthy},
			{"dead server", (*observed).crashMember, verdict{"sync-no-spare", "one more server would stop the group", []string{"Degraded replica-down", "SyncAtRisk"}}},
			{"shrunk on purpose", (*observed).forgetReplica, healthy},
		}},
		"cache": {observeGroup(3, site.Options{Async: true, ServerLines: cache}, false), []condition{
			{"eviction", (*observed).evict, healthy},
			{"dead server", (*observed).crashReplica, verdict{"replica-down", "[server-unreachable]", []string{"Degraded replica-down"}}},
		}},
		"pair": {observeGroup(2, site.Options{Async: true}, false), []condition{
			{"small by design", nothing, healthy},
			{"skipped host", func(o *observed) { setRevision(7, o.site.Hosts[0]) }, verdict{"config-outdated", "without --skip", []string{"ConfigOutdated"}}},
			{"finished rollout", func(o *observed) { setRevision(7, o.site.Hosts...) }, healthy},
			{"overdue backup", (*observed).missBackups, degraded("backup-overdue")},
			{"rejected reload", (*observed).breakConfiguration, degraded("reload-rejected")},
		}},
		"disk": {observeGroup(3, site.Options{Async: true}, true), []condition{
			{"stalled disk", (*observed).stallDisk, degraded("stalled-disk")},
		}},
		"cluster": {observeCluster, []condition{
			{"denied SENTINEL CLUSTER", (*observed).expectDenial, healthy},
			{"piled-up masters", (*observed).pileUpMasters, degraded("masters-piled-up")},
			{"CLUSTERDOWN", (*observed).loseSlot, verdict{"cluster-down", "CLUSTERDOWN", []string{"ClusterDown", "ClusterSlotsLost", "Degraded masters-piled-up", "Degraded slots-lost"}}},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			netns.Needs(t)
			fixture.NeedsRedis(t)
			o := deployment.start(t)
			o.await(healthy, o.checkStatus, o.checkAlerts)
			for _, c := range deployment.conditions {
				t.Log(c.name)
				c.cause(o)
				o.expect(c.want)
				o.expectServingHostsReady()
			}
		})
	}
}

// Rule: O-140, M-101.
func TestInitShardsGiveOneVerdict(t *testing.T) {
	tier.Nightly(t)
	fixture.NeedsRedis(t)
	bed := fixture.Bed(t)
	s := systemd.New(t, bed, 3)
	var ips, targets []string
	for _, h := range s.Hosts {
		ips, targets = append(ips, h.IP), append(targets, h.IP+":16381")
	}
	s.Run("gosentinel init shop --shards 3 --no-tls "+strings.Join(ips, " "), "gosentinel apply shop")
	v := openViews(t, bed, alertRules, ips[0]+":26379", strings.TrimSpace(s.Run("cat shop/clients/viewer.pass")), targets)
	v.expect(verdict{})

	s.Run("gosentinel apply shop --restart")
	v.expect(verdict{})
	v.expectNoAlertHasFired()

	// The last host has the replica of the second shard.
	last := s.Hosts[2]
	last.Run("systemctl stop gosentinel-server@shop.s2")
	v.expect(verdict{"replica-down", "[server-unreachable]", []string{"ClusterHostLoss", "Degraded replica-down", "NoPromotableReplica", "NotReady"}})
	_, advice := v.run("doctor")
	require.NotRegexp(t, `(?m)priority-zero|^[x!.] .*no-candidate`, advice)
	last.Run("systemctl start gosentinel-server@shop.s2")
	v.expect(verdict{})

	last.CutPower()
	v.expect(verdict{"peer-down", "Start host " + last.IP, []string{"ClusterHostLoss", "NoPromotableReplica", "NotReady", "SentinelDown"}})
}

func observeGroup(hosts int, options site.Options, canStall bool) func(*testing.T) *observed {
	return func(t *testing.T) *observed {
		bed := fixture.Bed(t)
		options.NoTLS = true
		for k := range hosts {
			options.IPs = append(options.IPs, bed.IP(k+1))
		}
		s := site.Generate(t, bed, options)
		o := &observed{site: s, replica: s.Hosts[hosts-1]}
		if canStall {
			require.NoError(t, os.Remove(o.replica.Data))
			o.disk = disk.NewStallable(t, o.replica.Data, disk.XFS, 512)
		}
		s.Launch()
		s.AwaitHealthy()
		var targets []string
		for _, h := range s.Hosts {
			targets = append(targets, fmt.Sprint("127.0.0.1:", h.SentinelHTTPPort))
		}
		o.views = openViews(t, bed, alertRules, s.Hosts[0].SentinelAddr, s.Hosts[0].Password("viewer"), targets)
		return o
	}
}

// observeCluster gives viewer the permissions of release 0.4.0, which lack SENTINEL CLUSTER.
func observeCluster(t *testing.T) *observed {
	released, err := os.ReadFile("../../testdata/releases/b5fb9af5/group/sentinel.conf")
	require.NoError(t, err)
	_, rules, _ := strings.Cut(string(released), "\nuser viewer ")
	rules, _, _ = strings.Cut(rules, "\n")
	bed := fixture.Bed(t)
	port := bed.Port()
	c, err := bed.RedisCluster(testbed.RedisClusterOptions{
		Kinds: []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Ours}, NodeTimeout: 15 * time.Second, DownAfter: fixture.LongDownAfter,
		SentinelLines: []string{fmt.Sprint("#gosentinel http *:", port), "user viewer >secret " + rules},
	})
	require.NoError(t, err)
	t.Cleanup(c.Events.Close)
	var targets []string
	for _, h := range c.Hosts {
		targets = append(targets, fmt.Sprint(h.IP, ":", port))
	}
	return &observed{cluster: c, views: openViews(t, bed, alertRules, c.Sentinels[0].Addr(), "secret", targets)}
}

func (o *observed) expectServingHostsReady() {
	if o.site == nil {
		return
	}
	for _, h := range o.site.Hosts {
		isStalled := h == o.replica && o.disk != nil
		if h.Server.Running() && !isStalled {
			o.site.Await(func() error { return h.Command("ready").Run() })
		}
	}
}

// changeConfiguration changes one host after another, as apply does.
func (o *observed) changeConfiguration() {
	for _, h := range o.site.Hosts {
		h.Append("server.conf", "maxmemory 100mb")
		h.AwaitInfo("maxmemory", fmt.Sprint(100<<20))
	}
}

// restartEachHost restarts the master's host last, as apply does.
func (o *observed) restartEachHost() {
	master, replicas := o.site.Roles()
	for _, h := range append(replicas, master) {
		for _, p := range []*testbed.Process{h.Server, h.Sentinel} {
			p.Signal(syscall.SIGTERM)
			require.True(o.t, p.Wait(site.Patience))
		}
		o.site.StartMissing()
		o.site.AwaitHealthy()
	}
	o.expectNoAlertHasFired()
}

func (o *observed) crashReplica() {
	_, replicas := o.site.Roles()
	o.replica = replicas[0]
	o.replica.Crash()
}

// crashMember returns once the group has dropped the member.
func (o *observed) crashMember() {
	o.crashReplica()
	o.replica.AwaitOutput("active k=1 2/2", "status")
}

func (o *observed) forgetReplica() {
	host, port, _ := strings.Cut(o.replica.ServerAddr, ":")
	_, err := o.replica.Do(o.replica.SentinelAddr, "admin", "SENTINEL", "FORGET", site.Name, "REPLICA", host, port)
	require.NoError(o.t, err)
}

func (o *observed) evict() {
	master, _ := o.site.Roles()
	// On a busy machine, one script for all keys can block the master for longer than down-after.
	for batch := range 45 {
		master.Admin("EVAL", "for i = 1, 200 do redis.call('SET', ARGV[1] .. ':' .. i, string.rep('x', 1000)) end", "0", fmt.Sprint(batch))
	}
	master.AwaitOutput("has evicted", "status", site.Name)
}

func (o *observed) missBackups() {
	scheduled := time.Now().Add(-31 * time.Hour)
	require.NoError(o.t, os.Chtimes(o.replica.Path("backup.env"), scheduled, scheduled))
}

// breakConfiguration also turns the backups off, which must end their finding.
func (o *observed) breakConfiguration() {
	require.NoError(o.t, os.Remove(o.replica.Path("backup.env")))
	o.replica.Append("server.conf", "maxmemory plenty")
}

// stallDisk keeps writing, because an idle server has nothing to sync.
func (o *observed) stallDisk() {
	master, _ := o.site.Roles()
	o.replica.AwaitInfo("aof_rewrite_in_progress", "0")
	o.disk.Stall()
	o.t.Cleanup(func() {
		o.disk.Resume()
		o.site.StopServers() // so that the disk can be unmounted
	})
	go func() {
		for o.t.Context().Err() == nil {
			_, _ = master.Do(master.ProxyAddr, "app", "INCR", "counter") // the verdict shows whether writes arrive
			time.Sleep(200 * time.Millisecond)
		}
	}()
}

func (o *observed) expectDenial() {
	for _, command := range [][]string{{"status"}, {"status", o.cluster.Name}, {"doctor", "--check", "sentinel-findings"}} {
		exit, out := o.run(command...)
		require.Zero(o.t, exit, out)
		require.Contains(o.t, out, "grant this user +sentinel|cluster")
	}
}

func (o *observed) pileUpMasters() {
	shard := o.cluster.Shard(0)
	require.NoError(o.t, testbed.TakeOver(shard[1].Redis, shard[0].Redis, site.Patience))
}

// loseSlot repeats the command, because a bus message in flight can assign the slot again.
func (o *observed) loseSlot() {
	fixture.Until(o.t, site.Patience, func() error {
		for _, node := range o.cluster.Nodes {
			_, _ = node.Do("CLUSTER", "DELSLOTS", "0") // it fails once the slot is unassigned
		}
		return o.checkStatus(verdict{finding: "slots-lost"})
	})
}
