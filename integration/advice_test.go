package integration

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// faulty is a deployment in which a test has caused a finding.
type faulty struct {
	t         *testing.T
	sentinels []*testbed.Sentinel
	newNode   string       // replaces the placeholder for a node that the operator adds
	recovered func() error // what must hold after the fix, or nil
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
		"piled-up masters":       {"masters-piled-up", "", (*faulty).pileUpMasters},
		"uneven masters":         {"roles", "", (*faulty).pileUpMasters},
		"dead node":              {"replica-down", "", func(f *faulty) { f.cluster([][]int{{0, 1, 2}, {1, 0}, {2, 1}}).Shard(0)[2].Kill() }},
		"forgotten node":         {"dead-address", "no other cluster node knows", (*faulty).forgetNode},
		"shard without replica":  {"no-replica", "has no replica", func(f *faulty) { f.prepareNode([][]int{{0, 2}, {1, 0}, {2}}) }},
		"shard on one host":      {"no-replica", "all its replicas", func(f *faulty) { f.prepareNode([][]int{{0, 2}, {1, 0}, {2, 2}}) }},
		"cluster without quorum": {"cluster-stuck", "no master", (*faulty).killMostMasters},
		"watched cluster":        {"host-loss", "cluster-failover is watch", (*faulty).watchOnly},
		"cluster in maintenance": {"host-loss", "is in maintenance", (*faulty).pauseRescues},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := &faulty{t: t}
			tc.cause(f)
			var advice string
			fixture.Until(t, 2*time.Minute, func() (err error) {
				advice, err = findingText(f.sentinels[0], tc.code, tc.text)
				if err == nil && advice == "" {
					return fmt.Errorf("no finding %s", tc.code)
				}
				return err
			})
			f.follow(advice)
			for _, s := range f.sentinels {
				fixture.Until(t, 2*time.Minute, func() error {
					text, err := findingText(s, tc.code, tc.text)
					if text != "" {
						return fmt.Errorf("%s still reports: %s", s.Name, text)
					}
					return err
				})
			}
			if f.recovered != nil {
				fixture.Until(t, 2*time.Minute, f.recovered)
			}
		})
	}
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

// findingText joins the texts of a Sentinel's findings that have a code and contain part.
func findingText(s *testbed.Sentinel, code, part string) (text string, err error) {
	findings, err := s.Do("SENTINEL", "FINDINGS")
	for _, e := range findings.Elems {
		fields := reply.FieldsOf(e)
		if fields["code"] == code && strings.Contains(fields["text"], part) {
			text += fields["text"] + "\n"
		}
	}
	return text, err
}

// follow runs each command of the advice, and confirms every prompt.
func (f *faulty) follow(advice string) {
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
			if strings.HasPrefix(args, "failover ") {
				args += " --yes" // it prompts only on a terminal
			}
			f.shell(fmt.Sprintf(`"$GOSENTINEL" %s --sentinel %s`, args, first.Addr()))
		default:
			f.shell("echo yes | " + line)
		}
	}
}

// shell repeats a command that fails, because a loaded machine can make a server look down for a moment.
func (f *faulty) shell(line string) {
	fixture.Until(f.t, time.Minute, func() error {
		cmd := exec.CommandContext(f.t.Context(), "sh", "-c", line)
		cmd.Env = append(os.Environ(), "GOSENTINEL="+fixture.Programs.Ours)
		out, err := cmd.CombinedOutput()
		if err != nil {
			time.Sleep(time.Second) // each attempt starts processes
			return fmt.Errorf("%s: %w\n%s", line, err, out)
		}
		return nil
	})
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
	bed := fixture.Bed(f.t)
	fixture.Needs(f.t, bed.HasNetwork(), "a loopback network")
	c, err := bed.RedisCluster(testbed.RedisClusterOptions{
		Layout: layout, Kinds: []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Ours},
		NodeTimeout: 3 * time.Second, DownAfter: 3 * time.Second, SentinelLines: lines,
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

// prepareNode starts a cluster, and an empty node on its first host.
func (f *faulty) prepareNode(layout [][]int) {
	c := f.cluster(layout)
	places := []testbed.Place{{IP: c.Hosts[0].IP}}
	added := must(fixture.Bed(f.t).RedisCluster(testbed.RedisClusterOptions{Layout: [][]int{{0}}, Places: places, Apart: true})).Nodes[0]
	f.newNode = added.Addr()
	f.recovered = func() error { return added.Follows(c.Shard(2)[0].Addr()) }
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
