package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// A real Prometheus scrapes real Sentinels. Each shipped alert is active when its fault is present
// and not otherwise, and each Grafana panel shows what happened.
//
// Rule: O-24, O-24a, O-24b, O-98, O-99.
func TestPrometheus(t *testing.T) {
	t.Parallel()
	scenarios := map[string]func(*testing.T, *sync.Map){
		"one failover": scrapeOneFailover, "failed promotion": scrapeFailedPromotion, "flapping": scrapeFlapping,
		"process faults": scrapeProcessFaults, "synchronous mode": scrapeSynchronousMode, "cluster": scrapeCluster,
		"server faults": scrapeServerFaults, "outdated host": scrapeOutdatedHost, "switchovers": scrapeSwitchovers,
		"stopped writes": scrapeStoppedWrites,
	}
	var verified sync.Map
	var completed atomic.Int32
	for name, scenario := range scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario(t, &verified)
			completed.Add(1)
		})
	}
	t.Cleanup(func() {
		if int(completed.Load()) < len(scenarios) {
			return
		}
		for _, alert := range regexp.MustCompile(`- alert: (\w+)`).FindAllSubmatch(must(os.ReadFile(alertRulesPath)), -1) {
			_, found := verified.Load(string(alert[1]))
			require.True(t, found, "no scenario causes alert %s", alert[1])
		}
		for title := range readGrafanaDashboard(t).queries() {
			_, found := verified.Load(title)
			require.True(t, found, "no scenario checks a value of panel %q", title)
		}
	})
}

// scrapedGroup is a replication group named mm whose Sentinels all serve HTTP.
type scrapedGroup struct {
	*testbed.Cluster
	targets []string // the HTTP address of each Sentinel
}

func startScrapedGroup(t *testing.T, bed *testbed.Bed, replicas, sentinels int, lines ...string) *scrapedGroup {
	master := must(bed.Redis("redis0", testbed.RedisOptions{}))
	g := &scrapedGroup{Cluster: &testbed.Cluster{Name: "mm", Redis: []*testbed.Redis{master}}}
	for i := range replicas {
		g.Redis = append(g.Redis, must(bed.Redis(fmt.Sprint("redis", i+1), testbed.RedisOptions{Master: master})))
	}
	for _, replica := range g.Redis[1:] {
		fixture.Until(t, prometheusPatience, func() error { return replica.Follows(master.Addr()) })
	}
	for range sentinels {
		g.addSentinel(bed, master, sentinels/2+1, lines...)
	}
	require.NoError(t, g.Settle(prometheusPatience))
	return g
}

func (g *scrapedGroup) addSentinel(bed *testbed.Bed, master *testbed.Redis, quorum int, lines ...string) {
	target := fmt.Sprintf("127.0.0.1:%d", bed.Port())
	lines = append([]string{
		fmt.Sprintf("sentinel monitor mm %s %d %d", master.Host, master.Port, quorum), "sentinel down-after-milliseconds mm 3000", "#gosentinel http " + target,
	}, lines...)
	g.Sentinels = append(g.Sentinels, must(bed.Sentinel(fmt.Sprint("sentinel", len(g.Sentinels)), testbed.SentinelOptions{Lines: lines})))
	g.targets = append(g.targets, target)
}

// statusRows are the rows of the status table if all Sentinels see master up.
func (g *scrapedGroup) statusRows(master *testbed.Redis) panelValues {
	rows := panelValues{}
	for _, target := range g.targets {
		rows[target+" mm "+master.Addr()+" ok"] = 1
	}
	return rows
}

// secondsToWritable returns the time from SDOWN to a writable master in the leader's report.
func (g *scrapedGroup) secondsToWritable(t *testing.T) (seconds float64) {
	fixture.Until(t, prometheusPatience, func() error {
		for _, s := range g.Sentinels {
			history, err := s.Do("SENTINEL", "HISTORY", "mm", "JSON")
			writable := regexp.MustCompile(`"writable_us":(\d+)`).FindStringSubmatch(history.Str + strings.Join(testbed.Texts(history), ""))
			if err == nil && writable != nil {
				seconds = must(strconv.ParseFloat(writable[1], 64)) / 1e6
				return nil
			}
		}
		return errors.New("no Sentinel has a report of a failover that it led")
	})
	return seconds
}

func scrapeOneFailover(t *testing.T, verified *sync.Map) {
	bed := fixture.Bed(t)
	g := startScrapedGroup(t, bed, 2, 3)
	p := startPrometheus(t, bed, verified, g.targets...)
	old := g.Redis[0]
	quiet := map[string]panelValues{
		"Sentinels down": nil, "Masters down": nil, "Masters not ready": nil, "Masters not ready (table)": nil, "Disputed masters": nil,
		"Sentinels in TILT": nil, "Sentinels that cannot save": nil, "Scripts": nil, "Masters monitored and down": {"monitored gosentinel": 1},
		"Sentinels usable and needed": {"usable mm": 3, "needed mm": 2}, "Sentinels by reported state": nil, "Members valid and needed: $master": nil,
	}
	p.expectPanels(quiet)
	p.expectPanels(map[string]panelValues{
		"Address and state, by Sentinel (table)": g.statusRows(old), "Replicas known and promotable": {"known mm": 2, "promotable mm": 2},
		"Switches": nil, "Failovers per master": nil, "Failover attempts": nil, "Votes": nil, "Time from SDOWN to writable": nil, "Failover phase duration (p95)": nil,
	})
	p.expectAlerts()

	old.Kill()
	promoted := must(g.Agree(old, prometheusPatience))
	seconds := g.secondsToWritable(t)
	p.expectPanels(map[string]panelValues{
		"Address and state, by Sentinel (table)": g.statusRows(promoted), "Replicas known and promotable": {"known mm": 2, "promotable mm": 1},
		"Switches": {"Failover of mm": 1}, "Failovers per master": {"mm": 1}, "Failover attempts": {"down: switched": 1},
	})
	p.expectPanels(quiet)
	p.expectSeries("Time from SDOWN to writable", "+Inf", 1, 1)
	p.expectSeries("Failover phase duration (p95)", "writable", seconds/3, max(seconds*3, 0.001)) // buckets are up to a factor of 3 apart
	p.expectSeries("Failover phase duration (p95)", "detect", 2.5, 10)
	p.checkPanel("Votes", "a vote for a peer", func(values panelValues) bool {
		return slices.ContainsFunc(g.targets, func(target string) bool { return values[target+" cast"] >= 1 })
	})
	for _, target := range g.targets {
		p.expectSeries("PING round-trip time", target+" mm", 0, 3)
		p.expectSeries("Time since the last valid PING reply", target+" mm", 0, 3)
		p.expectSeries("Event loop lateness (p99)", target, 0, 2.5)
		p.expectSeries("Event loop utilization", target, 0, 1)
		p.expectSeries("CPU usage", target, 0, 1)
		p.expectSeries("Configuration write duration (p99)", target, 0, 2.5)
		p.expectSeries("Connections lost or failed", target, 0, 100)
	}
	if seconds > 1 {
		p.tolerated = append(p.tolerated, "FailoverSlow")
	}
	p.expectAlerts("Degraded")
	p.expectValue(`count(count_over_time(gosentinel_master_last_switch_timestamp_seconds[1h]) >= 20)`, 3)
	p.expectStableSeries()
	require.Empty(t, must(p.query(`count_over_time(ALERTS{alertname=~"Flapping|FailoverFailed|NoQuorum"}[1h])`)))

	g.Sentinels[0].Kill()
	p.expectPanels(map[string]panelValues{"Sentinels down": {"": 1}, "Sentinels usable and needed": {"usable mm": 2, "needed mm": 2}})
	p.expectAlerts("FailedOver", "SentinelDown") // all processes are on one host, which is one cause
	g.Sentinels[1].Kill()
	p.expectAlerts("SentinelDown", "NoQuorum")
}

func scrapeFailedPromotion(t *testing.T, verified *sync.Map) {
	bed := fixture.Bed(t)
	g := startScrapedGroup(t, bed, 1, 1, "sentinel failover-timeout mm 2000")
	p := startPrometheus(t, bed, verified, g.targets...)
	p.expectAlerts()
	old, replica := g.Redis[0], g.Redis[1]
	mustDo(t, replica, "ACL", "SETUSER", "default", "-slaveof", "-replicaof")
	old.Kill()
	alerts := p.expectAlerts("MasterDown", "FailoverFailed")
	require.Equal(t, "gosentinel explain mm", alerts["FailoverFailed"]["command"])
	p.expectPanels(map[string]panelValues{
		"Masters down": {"": 1}, "Masters not ready": {"": 1}, "Masters not ready (table)": {"mm": 1}, "Failovers per master": nil,
		"Masters monitored and down": {"monitored gosentinel": 1, "SDOWN": 1, "ODOWN": 1},
	})
	p.expectSeries("Time since the last valid PING reply", g.targets[0]+" mm", 4.5, 3600) // so the outage exceeds 1 s

	mustDo(t, replica, "ACL", "SETUSER", "default", "+@all")
	must(g.Agree(old, prometheusPatience))
	p.expectAlerts("FailoverFailed", "FailoverSlow", "Degraded", "NoPromotableReplica")
}

func scrapeFlapping(t *testing.T, verified *sync.Map) {
	bed := fixture.Bed(t)
	g := startScrapedGroup(t, bed, 1, 1)
	p := startPrometheus(t, bed, verified, g.targets...)
	p.tolerated = append(p.tolerated, "FailoverSlow", "FailoverFailed")
	for range 4 {
		old := must(g.Master())
		old.Kill()
		promoted := must(g.Agree(old, prometheusPatience))
		require.NoError(t, old.Up())
		fixture.Until(t, prometheusPatience, func() error { return old.Follows(promoted.Addr()) })
		require.NoError(t, g.Settle(prometheusPatience))
	}
	require.Regexp(t, `^Master mm failed over \d times in an hour$`, p.expectAlerts("Flapping")["Flapping"]["summary"])
}

func scrapeSwitchovers(t *testing.T, verified *sync.Map) {
	bed := fixture.Bed(t)
	g := startScrapedGroup(t, bed, 1, 1, "sentinel down-after-milliseconds mm 60000")
	p := startPrometheus(t, bed, verified, g.targets...)
	p.tolerated = append(p.tolerated, "FailoverSlow")
	switchOver := func(count float64) {
		old := must(g.Master())
		fixture.Until(t, prometheusPatience, func() error {
			_, err := g.Sentinels[0].Do("SENTINEL", "FAILOVER", "mm", "COORDINATED")
			return err
		})
		must(g.Agree(old, prometheusPatience))
		require.NoError(t, g.Settle(prometheusPatience))
		p.expectPanels(map[string]panelValues{"Failovers per master": {"mm": count}, "Failover attempts": {"coordinated: switched": count}})
	}
	switchOver(1)
	switchOver(2)
	switchOver(3)
	switchOver(4)
	p.expectAlerts("FailedOver")

	// The replica applies no writes. It rejects hellos, because a paused PUBLISH would delay the PINGs behind it.
	master := must(g.Master())
	replica := g.Others(master)[0]
	mustDo(t, replica, "ACL", "SETUSER", "default", "-publish")
	mustDo(t, replica, "CLIENT", "PAUSE", "600000", "WRITE")
	mustDo(t, master, "SET", "key", strings.Repeat("x", 100_000))
	p.expectSeries("Replication lag", "mm", 100_000, 200_000)
}

func scrapeProcessFaults(t *testing.T, verified *sync.Map) {
	bed := fixture.Bed(t)
	dir := t.TempDir()
	script, history := filepath.Join(dir, "notify.sh"), filepath.Join(dir, "history")
	require.NoError(t, os.WriteFile(script, []byte("#!/bin/sh\nexit 2\n"), 0o755))
	require.NoError(t, os.WriteFile(history, []byte(`{"gosentinel_history":1,"sentinel":"another"}`+"\n"), 0o644))
	cert, key := fixture.Certificate(t) // it expires in an hour
	g := startScrapedGroup(t, bed, 1, 1, "sentinel notification-script mm "+script, "#gosentinel history "+history,
		fmt.Sprint("tls-port ", bed.Port()), "tls-cert-file "+cert, "tls-key-file "+key, "tls-ca-cert-file "+cert, "#gosentinel http-tls no")
	s, target := g.Sentinels[0], g.targets[0]
	// A second Sentinel has the same name for an unrelated server.
	g.addSentinel(bed, must(bed.Redis("unrelated", testbed.RedisOptions{})), 1)
	fixture.Logged(t, s.Process, "-script-error") // for +monitor, before the first scrape
	p := startPrometheus(t, bed, verified, g.targets...)
	active := []string{"ScriptsFailing", "HistoryFailing", "CertificateExpires", "SentinelsDisagree"}
	p.expectAlerts(active...)
	p.expectPanels(map[string]panelValues{"Disputed masters": {"": 1}})
	must(s.Do("SENTINEL", "SET", "mm", "parallel-syncs", "2"))
	p.expectSeries("Scripts", target+" failed", 1, 10)

	require.NoError(t, os.Rename(filepath.Dir(s.Conf), filepath.Dir(s.Conf)+".moved"))
	_, err := s.Do("SENTINEL", "FLUSHCONFIG")
	require.Error(t, err)
	active = append(active, "SaveFailing")
	p.expectAlerts(active...)
	p.expectPanels(map[string]panelValues{"Sentinels that cannot save": {"": 1}})

	// Each stall lasts until scrapes have failed for longer than the TILT trigger. The second one restarts TILT.
	late := fmt.Sprintf(`ALERTS{alertname="LoopLate",instance=%q}`, target)
	for stalls := 1; stalls <= 2 || len(must(p.query(late))) == 0; stalls++ {
		require.Less(t, stalls, 30, "LoopLate is not active")
		s.Signal(syscall.SIGSTOP)
		stoppedAt := time.Now()
		p.expectValue(fmt.Sprintf(`timestamp(up{instance=%q}) > bool %d / 1000`, target, stoppedAt.UnixMilli()+2500), 1)
		s.Signal(syscall.SIGCONT)
		p.expectValue(fmt.Sprintf(`gosentinel_tilts_total{instance=%q} >= bool %d`, target, stalls), 1)
		p.expectValue(fmt.Sprintf(`min_over_time(up{instance=%q}[1500ms])`, target), 1)
	}
	p.expectPanels(map[string]panelValues{"Sentinels in TILT": {"": 1}})
	p.expectAlerts(append(active, "Tilt", "LoopLate", "NotReady")...)
	p.expectStableSeries()
}

func scrapeSynchronousMode(t *testing.T, verified *sync.Map) {
	bed := fixture.Bed(t)
	g := startScrapedGroup(t, bed, 1, 1, "#gosentinel sync-replicas mm 1")
	p := startPrometheus(t, bed, verified, g.targets...)
	expect := func(state string, valid int) {
		t.Helper()
		members := panelValues{}
		for _, server := range g.Redis {
			members[server.Addr()+map[bool]string{true: " valid", false: " unreachable"}[server.Running()]] = 1
		}
		p.expectPanels(map[string]panelValues{"Sentinels by reported state": {"mm " + state: 1}, "Member states: $master": members})
		p.expectSeries("Members valid and needed: $master", "valid mm", float64(valid), float64(valid))
	}
	expect("active", 2)
	p.expectPanels(map[string]panelValues{"Members valid and needed: $master": {"valid mm": 2, "needed for a failover mm": 1, "sync-replicas mm": 1}})
	p.expectAlerts()

	g.Redis[1].Kill()
	expect("blocked", 1)
	p.expectAlerts("SyncBlocked", "Degraded")
	require.NoError(t, g.Redis[1].Up())
	p.expectAlerts()

	mustDo(t, g.Redis[1], "ACL", "SETUSER", "default", "-client") // a member must allow CLIENT KILL (SY-18)
	p.expectAlerts("SyncAtRisk")
	p.expectPanels(map[string]panelValues{"Failovers per master": nil, "Failover attempts": nil}) // a change of members is no failover
}

func scrapeCluster(t *testing.T, verified *sync.Map) {
	bed := fixture.Bed(t)
	fixture.Needs(t, bed.HasNetwork(), "loopback addresses other than 127.0.0.1")
	target := fmt.Sprintf("127.0.0.1:%d", bed.Port())
	c := must(bed.RedisCluster(testbed.RedisClusterOptions{
		Layout: [][]int{{0}, {1}, {2}}, NodeTimeout: time.Minute, DownAfter: 3 * time.Second,
		Kinds: []testbed.Kind{testbed.Ours}, SentinelLines: []string{"#gosentinel http " + target},
	}))
	t.Cleanup(c.Events.Close)
	p := startPrometheus(t, bed, verified, target)
	active := []string{"ClusterHostLoss"} // no shard has a replica
	require.Equal(t, "gosentinel explain drx", p.expectAlerts(active...)["ClusterHostLoss"]["command"])
	p.expectPanels(map[string]panelValues{
		"Masters up and needed": {"drx up": 3, "drx needed": 2}, "Unassigned slots": nil, "Hosts by impact of their loss": {"drx data": 3},
	})

	// A bus message that the slot's owner sent earlier can assign the slot again on another node.
	fixture.Until(t, prometheusPatience, func() error {
		for _, node := range c.Nodes {
			_, err := node.Do("CLUSTER", "DELSLOTS", "0")
			if err != nil {
				require.ErrorContains(t, err, "already unassigned")
			}
		}
		if len(must(p.query("gosentinel_cluster_slots_covered < 16384"))) == 0 {
			return errors.New("all slots are covered")
		}
		return nil
	})
	p.expectPanels(map[string]panelValues{"Unassigned slots": {"drx": 1}})
	active = append(active, "ClusterSlotsLost", "ClusterDown", "Degraded")
	p.expectAlerts(active...)

	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	p.expectPanels(map[string]panelValues{"Masters up and needed": {"drx up": 1, "drx needed": 2}})
	// The Sentinel attempts a takeover, which fails because no shard has a replica.
	p.expectAlerts(append(active, "ClusterMajorityLost", "MasterDown", "FailoverFailed")...)
}

// Rule: M-53, SY-22.
func scrapeServerFaults(t *testing.T, verified *sync.Map) {
	bed := fixture.Bed(t)
	g := startScrapedGroup(t, bed, 2, 1, "sentinel down-after-milliseconds mm 60000")
	must(g.Sentinels[0].Do("SENTINEL", "DEBUG", "info-period", "1000"))
	p := startPrometheus(t, bed, verified, g.targets...)
	master, failing := g.Redis[0], g.Redis[1]
	mustDo(t, master, "CONFIG", "SET", "maxmemory", "1")
	p.expectAlerts("OutOfMemory")
	// Nine tenths of this limit are in use, and the rest exceeds the margin at which a server counts as full.
	mustDo(t, master, "CONFIG", "SET", "maxmemory", "0")
	mustDo(t, master, "SETRANGE", "large", "20000000", "x")
	used := reply.InfoFields(must(master.Do("INFO", "memory")).Str).Number("used_memory")
	mustDo(t, master, "CONFIG", "SET", "maxmemory", fmt.Sprint(used*104/100))
	p.expectAlerts("MemoryNearlyFull")
	mustDo(t, master, "DEL", "large")
	mustDo(t, master, "CONFIG", "SET", "maxmemory", "1")
	mustDo(t, master, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
	p.expectAlerts()

	// The replica can store neither its own snapshot nor one that it receives.
	obstacle := filepath.Join(filepath.Dir(failing.Conf), "dump.rdb")
	require.NoError(t, os.RemoveAll(obstacle))
	require.NoError(t, os.Mkdir(obstacle, 0o700))
	mustDo(t, failing, "BGSAVE")
	p.expectAlerts("PersistenceFailing")
	mustDo(t, master, "CONFIG", "SET", "repl-diskless-sync-delay", "1")
	mustDo(t, failing, "REPLICAOF", "NO", "ONE")
	p.tolerated = append(p.tolerated, "Degraded") // its link is down between the syncs
	p.expectAlerts("PersistenceFailing", "FullSyncLoop")
}

// Rule: O-142.
func scrapeStoppedWrites(t *testing.T, verified *sync.Map) {
	bed := fixture.Bed(t)
	g := startScrapedGroup(t, bed, 1, 2)
	must(g.Sentinels[0].Do("SENTINEL", "DEBUG", "info-period", "1000"))
	p := startPrometheus(t, bed, verified, g.targets[0])
	p.expectAlerts("SentinelMissing")
	mustDo(t, g.Redis[0], "CONFIG", "SET", "min-replicas-to-write", "1")
	g.Redis[1].Kill()
	p.expectAlerts("SentinelMissing", "WritesStopped", "Degraded")
}

// Rule: M-55.
func scrapeOutdatedHost(t *testing.T, verified *sync.Map) {
	bed := fixture.Bed(t)
	g := startScrapedGroup(t, bed, 1, 1, "sentinel down-after-milliseconds mm 60000")
	p := startPrometheus(t, bed, verified, g.targets...)
	// A report expires, so each is repeated, as a supervisor does.
	report := func(server *testbed.Redis, condition, text string) *testbed.Process {
		_, runID, _ := strings.Cut(must(server.Do("INFO", "server")).Str, "run_id:")
		return must(bed.Program(server.Name+"-"+condition+text, bed.Programs.CLI, "-u", "redis://"+g.Sentinels[0].Addr(), "-r", "-1", "-i", "1",
			"SENTINEL", "REGISTER", "mm", server.Host, strconv.Itoa(server.Port), strings.Fields(runID)[0], "CONDITION", condition, text))
	}
	report(g.Redis[0], "revision", "2")
	outdated := report(g.Redis[1], "revision", "1")
	p.expectAlerts("ConfigOutdated")
	outdated.Kill()
	current := report(g.Redis[1], "revision", "2")
	p.expectAlerts()

	current.Kill()
	backUp := func(age time.Duration) *testbed.Process {
		return report(g.Redis[1], "last-backup", strconv.FormatInt(time.Now().Add(-age).Unix(), 10))
	}
	overdue := backUp(31 * time.Hour)
	p.expectAlerts("BackupOverdue")
	overdue.Kill()
	backUp(time.Hour)
	p.expectAlerts()
}
