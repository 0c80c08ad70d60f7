package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/wire/reply"
)

// faulty is a deployment in which a test has caused a finding.
type faulty struct {
	t         *testing.T
	bed       *testbed.Bed // of a cluster, or nil for the default server
	nodeLines []string     // of a cluster
	sentinels []*testbed.Sentinel
	newNode   string       // replaces the placeholder for a node that the operator adds
	recovered func() error // what must hold after the fix, or nil
	// repair is set if the commands only diagnose. It checks that their output shows the cause, and removes that.
	repair func(output string)
}

// The commands that a Sentinel's finding prints end that finding. The TestDoctorFixes tests run doctor's
// fixes, and the packages outages and production run the advice for groups from init.
//
// Rule: O-142.
func TestPrintedCommandsEndTheirFindings(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		code, text string
		cause      func(*faulty)
	}{
		"failover limit":         {"held", "failover-limit", (*faulty).exceedFailoverLimit},
		"misplaced master":       {"master-not-preferred", "", (*faulty).preferAReplica},
		"unassigned slot":        {"slots-lost", "", (*faulty).unassignSlot},
		"open slot":              {"slots-moving", "in migration", (*faulty).abandonMigration},
		"disputed slot":          {"slots-lost", "claimed by two", (*faulty).disputeSlot},
		"broken cluster bus":     {"cluster-stuck", "CLUSTERDOWN", (*faulty).isolateMasters},
		"dead replica of a node": {"replica-down", "", (*faulty).killReplicaOfMonitoredNode},
		"piled-up masters":       {"masters-piled-up", "", (*faulty).pileUpMasters},
		"uneven masters":         {"roles", "", (*faulty).pileUpMasters},
		"dead node":              {"replica-down", "", func(f *faulty) { f.cluster([][]int{{0, 1, 2}, {1, 0}, {2, 1}}).Shard(0)[2].Kill() }},
		"forgotten node":         {"dead-address", "no other cluster node knows", (*faulty).forgetNode},
		"shard without replica":  {"no-replica", "has no replica", func(f *faulty) { f.prepareNode([][]int{{0, 2}, {1, 0}, {2}}, 2) }},
		"shard on one host":      {"no-replica", "all its replicas", func(f *faulty) { f.prepareNode([][]int{{0, 2}, {1, 0}, {2, 2}}, 2) }},
		"cluster without quorum": {"cluster-stuck", "no master", (*faulty).killMostMasters},
		"watched cluster":        {"host-loss", "cluster-failover is watch", (*faulty).watchOnly},
		"cluster in maintenance": {"host-loss", "is in maintenance", (*faulty).pauseRescues},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := &faulty{t: t}
			tc.cause(f)
			f.endFinding(tc.code, tc.text)
		})
	}
}

// Rule: O-142.
func TestPrintedFixEndsAStuckMigration(t *testing.T) {
	tier.Nightly(t)
	t.Parallel()
	f := &faulty{t: t}
	f.abandonMigration()
	time.Sleep(10 * time.Minute) // until then, the migration counts as running
	f.endFinding("slots-lost", "in migration")
}

// The command names no master ID. Among shards without a replica, redis-cli must choose the one that it connects to.
//
// Rule: O-142.
func TestDoctorAddsAReplicaToTheNamedShard(t *testing.T) {
	t.Parallel()
	f := &faulty{t: t}
	master := f.prepareNode([][]int{{0}, {1}, {2}}, 0)
	const advice = "add another replica: "
	command := "redis-cli --cluster add-node NEW_HOST:PORT " + master.Addr()
	_, rest, _ := strings.Cut(operatorOf(t, f.sentinels[0]).sees(advice+command, "doctor", "-o", "json"), advice+command)
	options := rest[:strings.IndexAny(rest, `"\`)] // the fixes of the other shards follow a newline
	f.follow("`" + command + options + "`")
	fixture.Until(t, time.Minute, f.recovered)
}

// Redis Sentinel has no findings, so status derives them from its replies.
//
// Rule: O-142.
func TestPrintedResetEndsTheFindingsOfRedisSentinel(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{Kinds: slices.Repeat([]testbed.Kind{testbed.Original}, 4), DownAfter: 3 * time.Second})
	f := &faulty{t: t, sentinels: c.Sentinels[:3]}
	c.Redis[2].Kill()
	c.Sentinels[3].Kill()
	o := operatorOf(t, c.Sentinels[0])
	o.sees("replica-down", "status", "-o", "json")
	var status struct{ Findings []struct{ Code, Text string } }
	require.NoError(t, json.Unmarshal([]byte(o.sees("peer-down", "status", "-o", "json")), &status))
	require.NotEmpty(t, status.Findings)
	f.follow(status.Findings[0].Text)
	for _, s := range f.sentinels {
		fixture.Until(t, time.Minute, func() error { return s.Sees(c.Name, 1, 2) })
	}
	require.NotRegexp(t, "(replica|peer)-down", o.sees(c.Name, "status", "-o", "json"))
}

// The printed command only corrects the count of Redis Sentinel. The finding ends when that is replaced.
//
// Rule: O-142.
func TestPrintedResetRemovesAReplacedMemberFromRedisSentinel(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	kinds := []testbed.Kind{testbed.Ours, testbed.Original, testbed.Ours, testbed.Ours}
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{Kinds: kinds, DownAfter: 3 * time.Second, Lines: []string{"#gosentinel expected-sentinels mm 3"}})
	first, upstream := c.Sentinels[0], c.Sentinels[1]
	c.Sentinels[3].Kill()
	awaitFinding := func(want bool) (advice string) {
		fixture.Until(t, time.Minute, func() (err error) {
			advice, err = findingText(first, "member-count", "Redis Sentinel forgets nothing")
			if err == nil && (advice != "") != want {
				return fmt.Errorf("the finding is %q", advice)
			}
			return err
		})
		return advice
	}
	f := &faulty{t: t, sentinels: []*testbed.Sentinel{upstream}}
	f.follow(awaitFinding(true))
	fixture.Until(t, time.Minute, func() error { return upstream.Sees(c.Name, 2, 2) })

	require.True(t, upstream.Stop(time.Minute))
	upstream.Program = fixture.Programs.Ours
	require.NoError(t, upstream.Up())
	awaitFinding(false)
}

// findingText joins the texts of a Sentinel's findings that have a code and contain part.
func findingText(s *testbed.Sentinel, code, part string) (text string, err error) {
	findings, err := s.Do("SENTINEL", "FINDINGS")
	for _, e := range findings.Elems {
		fields := reply.FieldsOf(e)
		if (code == "" || fields["code"] == code) && strings.Contains(fields["text"], part) {
			text += fields["text"] + "\n"
		}
	}
	return text, err
}

// endFinding waits for a finding, follows its advice, and waits until no Sentinel reports it.
func (f *faulty) endFinding(code, part string) {
	var advice string
	fixture.Until(f.t, 2*time.Minute, func() (err error) {
		advice, err = findingText(f.sentinels[0], code, part)
		if err == nil && advice == "" {
			return fmt.Errorf("no finding %s", code)
		}
		return err
	})
	output := f.follow(advice)
	if f.repair != nil {
		f.repair(output)
	}
	for _, s := range f.sentinels {
		fixture.Until(f.t, 2*time.Minute, func() error {
			text, err := findingText(s, code, part)
			if text != "" {
				return fmt.Errorf("%s still reports: %s", s.Name, text)
			}
			return err
		})
	}
	if f.recovered != nil {
		fixture.Until(f.t, 2*time.Minute, f.recovered)
	}
}

// follow runs each command of the advice, confirms every prompt, and returns the output of other programs.
func (f *faulty) follow(advice string) (output string) {
	commands := fixture.PrintedCommands(advice)
	require.NotEmpty(f.t, commands, advice)
	first := f.sentinels[0]
	for _, command := range commands {
		line := strings.ReplaceAll(command, "NEW_HOST:PORT", f.newNode)
		switch program, args, _ := strings.Cut(line, " "); program {
		case "SENTINEL":
			targets := f.sentinels[:1]
			if strings.Contains(advice, command+"` on each Sentinel") {
				targets = f.sentinels
			}
			for _, s := range targets {
				f.shell(fmt.Sprintf("redis-cli -e -h %s -p %d %s", s.Host, s.Port, line))
			}
		case "gosentinel":
			if strings.HasPrefix(args, "failover ") || strings.HasPrefix(args, "finish-migration ") {
				args += " --yes" // it prompts only on a terminal
			}
			f.shell(fmt.Sprintf(`"$GOSENTINEL" %s --sentinel %s`, args, first.Addr()))
		default:
			output += f.shell("echo yes | " + line)
		}
	}
	return output
}

// shell repeats a command that fails, because a loaded machine can make a server look down for a moment.
func (f *faulty) shell(line string) (output string) {
	fixture.Until(f.t, time.Minute, func() error {
		cmd := exec.CommandContext(f.t.Context(), "sh", "-c", line)
		cmd.Env = append(os.Environ(), "GOSENTINEL="+fixture.Programs.Ours)
		out, err := cmd.CombinedOutput()
		output = string(out)
		if err != nil && f.repair == nil { // a diagnosis may report its result as a failure
			time.Sleep(time.Second) // each attempt starts processes
			return fmt.Errorf("%s: %w\n%s", line, err, out)
		}
		return nil
	})
	return output
}

func (f *faulty) group(lines ...string) *testbed.Cluster {
	c := fixture.Cluster(f.t, fixture.Bed(f.t), testbed.ClusterOptions{DownAfter: 3 * time.Second, Lines: lines})
	f.sentinels = c.Sentinels
	return c
}

func (f *faulty) exceedFailoverLimit() {
	c := f.group("#gosentinel failover-limit mm 1 3600000")
	c.Redis[0].Kill()
	promoted := must(c.Agree(c.Redis[0], time.Minute))
	last := c.Redis[1]
	if promoted == last {
		last = c.Redis[2]
	}
	fixture.Until(f.t, time.Minute, func() error { return last.Follows(promoted.Addr()) })
	promoted.Kill()
	f.recovered = last.IsMaster
}

func (f *faulty) preferAReplica() {
	c := f.group("#gosentinel failback-after mm 1h")
	for _, s := range c.Sentinels {
		must(s.Do("SENTINEL", "SET", "mm", "gosentinel-candidate", c.Redis[2].Addr(), "prefer"))
	}
	f.recovered = c.Redis[2].IsMaster
}

func (f *faulty) cluster(layout [][]int, lines ...string) *testbed.RedisCluster {
	bed := f.bed
	if bed == nil {
		bed = fixture.Bed(f.t)
	}
	fixture.Needs(f.t, bed.HasNetwork(), "a loopback network")
	c, err := bed.RedisCluster(testbed.RedisClusterOptions{
		Layout: layout, Kinds: []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Ours},
		NodeTimeout: 3 * time.Second, DownAfter: 3 * time.Second, SentinelLines: lines, Lines: f.nodeLines,
	})
	f.t.Cleanup(c.Events.Close)
	require.NoError(f.t, err)
	names := must(c.Names())
	fixture.Until(f.t, time.Minute, func() error { return c.Sees(names) })
	f.sentinels = c.Sentinels
	return c
}

// unassignSlot repeats the command, because a bus message in flight can assign the slot again.
func (f *faulty) unassignSlot() {
	c := f.cluster(testbed.ThreeHosts)
	fixture.Until(f.t, time.Minute, func() (err error) {
		for _, node := range c.Nodes {
			_, stillAssigned := node.Do("CLUSTER", "DELSLOTS", "0")
			if stillAssigned == nil {
				err = fmt.Errorf("%s had an owner for the slot", node.Name)
			}
		}
		return err
	})
}

// breakBus restarts the two masters of a cluster with a wrong bus port for each other, and with further edits to the
// first one's node table. No third node can tell them the right port. The returned function corrects that port.
func (f *faulty) breakBus(nodes []*testbed.Node, edits ...string) (restore func()) {
	unusedPort := fixture.Bed(f.t).Port()
	table := func(k int) string { return filepath.Join(filepath.Dir(nodes[k].Conf), "nodes.conf") }
	start := func(k int, text string) {
		require.NoError(f.t, os.WriteFile(table(k), []byte(text), 0o600))
		require.NoError(f.t, nodes[k].Up())
	}
	withWrongPort := func(text string, peer *testbed.Node) string {
		return regexp.MustCompile(regexp.QuoteMeta(peer.Addr())+`@\d+`).ReplaceAllString(text, fmt.Sprint(peer.Addr(), "@", unusedPort))
	}
	nodes[0].Kill()
	nodes[1].Kill()
	first := strings.NewReplacer(edits...).Replace(string(must(os.ReadFile(table(0)))))
	start(0, withWrongPort(first, nodes[1]))
	start(1, withWrongPort(string(must(os.ReadFile(table(1)))), nodes[0]))
	return func() {
		nodes[0].Kill()
		start(0, first)
	}
}

func (f *faulty) isolateMasters() {
	nodes := f.cluster([][]int{{0}, {1}}).Nodes
	restore := f.breakBus(nodes)
	f.repair = func(output string) {
		require.Regexp(f.t, `@\S+ master,fail`, output)
		restore()
	}
}

// disputeSlot gives the first master a slot of the second one, and the same config epoch.
func (f *faulty) disputeSlot() {
	nodes := f.cluster([][]int{{0}, {1}}).Nodes
	must(nodes[1].Do("SET", "a", "in slot 15495"))
	must(nodes[1].Do("SAVE"))
	restore := f.breakBus(nodes, " 8192-16383", " 8192-15494 15496-16383", " 1 connected ", " 2 connected 15495 ")
	f.repair = func(output string) {
		require.Contains(f.t, output, "slots:[0-8191],[15495]")
		require.Contains(f.t, output, "slots:[8192-16383]")
		require.EqualValues(f.t, 1, must(nodes[1].Do("DBSIZE")).Int)
		restore()
	}
	f.recovered = func() error {
		if must(nodes[1].Do("DBSIZE")).Int != 0 {
			return errors.New("the finding warns that a node deletes its keys, but it has kept them")
		}
		return nil
	}
}

// abandonMigration leaves a slot with one key on each side.
func (f *faulty) abandonMigration() { f.openSlot() }

// openSlot moves one of two keys from the first shard to the second.
func (f *faulty) openSlot() *testbed.RedisCluster {
	c := f.cluster(testbed.ThreeHosts)
	from, to := c.Shard(0)[0], c.Shard(1)[0]
	keys := []string{"{" + c.Tag(0) + "}moved", "{" + c.Tag(0) + "}left"}
	must(from.Do("MSET", keys[0], "1", keys[1], "2"))
	slot := fmt.Sprint(must(from.Do("CLUSTER", "KEYSLOT", keys[0])).Int)
	must(to.Do("CLUSTER", "SETSLOT", slot, "IMPORTING", from.ID))
	must(from.Do("CLUSTER", "SETSLOT", slot, "MIGRATING", to.ID))
	must(from.Do("MIGRATE", to.Host.IP, fmt.Sprint(to.Port), keys[0], "0", "60000"))
	f.recovered = func() error {
		for _, node := range c.Nodes {
			v, err := node.Do("EXISTS", keys[0], keys[1])
			if err == nil && v.Int == 2 {
				return nil
			}
		}
		return errors.New("no node serves both keys")
	}
	return c
}

// killReplicaOfMonitoredNode uses `sentinel monitor`, so the Sentinel knows no cluster.
func (f *faulty) killReplicaOfMonitoredNode() {
	bed := fixture.Bed(f.t)
	fixture.Needs(f.t, bed.HasNetwork(), "a loopback network")
	shard := must(bed.RedisCluster(testbed.RedisClusterOptions{Layout: [][]int{{0, 1, 2}}, NodeTimeout: 3 * time.Second})).Nodes
	s := must(bed.Sentinel("sentinel", testbed.SentinelOptions{Kind: testbed.Ours, Lines: []string{
		fmt.Sprintf("sentinel monitor mm %s %d 1", shard[0].Host.IP, shard[0].Port), "sentinel down-after-milliseconds mm 3000",
	}}))
	f.sentinels = []*testbed.Sentinel{s}
	fixture.Until(f.t, time.Minute, func() error { return s.Sees("mm", 2, 0) })
	shard[2].Kill()
	f.recovered = func() error { return s.Sees("mm", 1, 0) }
}

func (f *faulty) pileUpMasters() {
	shard := f.cluster(testbed.ThreeHosts).Shard(0)
	require.NoError(f.t, testbed.TakeOver(shard[1].Redis, shard[0].Redis, time.Minute))
}

func (f *faulty) forgetNode() {
	c := f.cluster([][]int{{0, 1, 2}, {1, 0}, {2, 1}})
	forgotten := c.Shard(0)[2]
	for _, node := range c.Nodes {
		_, _ = node.Do("CLUSTER", "FORGET", forgotten.ID) // it cannot forget itself, and newer nodes tell each other
	}
}

// prepareNode starts a cluster, and an empty node on its first host. It returns the shard's master, which the node must follow.
func (f *faulty) prepareNode(layout [][]int, shard int) *testbed.Node {
	c := f.cluster(layout)
	places := []testbed.Place{{IP: c.Hosts[0].IP}}
	added := must(fixture.Bed(f.t).RedisCluster(testbed.RedisClusterOptions{Layout: [][]int{{0}}, Places: places, Apart: true})).Nodes[0]
	f.newNode = added.Addr()
	f.recovered = func() error { return added.Follows(c.Shard(shard)[0].Addr()) }
	return c.Shard(shard)[0]
}

func (f *faulty) killMostMasters() {
	c := f.cluster(testbed.ThreeHosts, "#gosentinel cluster-failover drx watch")
	c.Shard(0)[0].Kill()
	c.Shard(1)[0].Kill()
	f.recovered = c.Shard(0)[1].IsMaster
}

func (f *faulty) watchOnly() {
	f.cluster([][]int{{0, 1}, {0, 2}, {1, 2}}, "#gosentinel cluster-failover drx watch")
}

func (f *faulty) pauseRescues() {
	f.cluster([][]int{{0, 1}, {0, 2}, {1, 2}})
	must(f.sentinels[0].Do("SENTINEL", "MAINTENANCE", "drx", "ON", "3600"))
}
