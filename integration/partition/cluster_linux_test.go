package partition

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// clusterCut is a part of a Redis Cluster that is cut off alive.
type clusterCut struct {
	name        string
	layout      [][]int // the first hosts are cut off
	off         int     // how many
	nodeTimeout time.Duration
	lines       []string // of each redis.conf
	// behind is what happens in the part that is cut off, right after the cut; nil if nothing does.
	behind func(w *clusterWorld) error
	// command is what an operator runs on the other side, without knowing whether the isolated part
	// still serves. It is nil if no operator acts.
	command func(w *clusterWorld) error
	// settings are the lines of the gosentinels, one on each host, or nil if there are none.
	settings []string
}

// Layouts by what is cut off. The first is that of three hosts after one of them has died and
// returned.
var (
	heavyHost = [][]int{{0, 1}, {0, 2}, {2, 1}} // its masters are those of shards 1 and 2
	twoSites  = [][]int{{0, 1}, {0, 1}, {1, 0}}
)

// clusterCuts returns the partitions of docs/spec/redis/cluster-facts.md, each unattended, with an
// operator, and with Sentinels.
func clusterCuts() (all []clusterCut) {
	add := func(cut clusterCut, typed string, command func(*clusterWorld) error, settings ...string) {
		person, ours := cut, cut
		person.name, person.command = cut.name+", "+typed, command
		ours.name, ours.settings = cut.name+", Sentinels", []string{}
		all = append(all, cut, person, ours)
		for _, s := range settings {
			option, value, _ := strings.Cut(s, " ")
			ours.name, ours.settings = cut.name+", Sentinels with "+s, []string{"#gosentinel " + option + " drx " + value}
			all = append(all, ours)
		}
	}
	takeOver := func(w *clusterWorld) error { return w.takeOver("s1") }
	force := func(w *clusterWorld) error {
		<-time.After(downAfter)
		_, err := w.Node("s1").Do("CLUSTER", "FAILOVER", "FORCE")
		return err
	}
	raise := func(w *clusterWorld) error {
		_, err := w.Node("m1").Do("CLUSTER", "BUMPEPOCH")
		return err
	}
	restart := func(w *clusterWorld) error {
		w.Node("m1").Kill()
		return w.Node("m1").Start()
	}
	const always = "cluster-takeover always"
	add(clusterCut{name: "host with two of three masters", layout: heavyHost, off: 1, nodeTimeout: 2 * time.Second}, "TAKEOVER", takeOver)
	add(clusterCut{name: "that host, no full coverage", layout: heavyHost, off: 1, nodeTimeout: 2 * time.Second,
		lines: []string{"cluster-require-full-coverage no"}}, "TAKEOVER", takeOver)
	add(clusterCut{name: "site with two of three masters and a node of each shard", layout: twoSites, off: 1, nodeTimeout: time.Second}, "TAKEOVER", takeOver, always)
	add(clusterCut{name: "that site raises an epoch", layout: twoSites, off: 1, nodeTimeout: time.Second, behind: raise}, "TAKEOVER", takeOver, always)
	add(clusterCut{name: "that site, min-replicas-to-write 1", layout: twoSites, off: 1, nodeTimeout: time.Second,
		lines: []string{"min-replicas-to-write 1", "min-replicas-max-lag 2"}}, "TAKEOVER", takeOver, always)
	add(clusterCut{name: "host with one master", layout: testbed.ThreeHosts, off: 1, nodeTimeout: 5 * time.Second}, "FORCE", force, "cluster-failover fast")
	add(clusterCut{name: "host with one master that restarts", layout: testbed.ThreeHosts, off: 1, nodeTimeout: 5 * time.Second, behind: restart}, "FORCE", force)
	return all
}

// clusterWorld is a Redis Cluster on hosts that can be cut off, and what is written to it.
type clusterWorld struct {
	*testbed.RedisCluster
	net         *netns.Network
	bed         *testbed.Bed
	load        *testbed.Load
	nodeTimeout time.Duration
}

// clusterWarmUp is how long Sentinels that have just started hold no election (E-18).
const clusterWarmUp = 7 * time.Second

// clusterOutcome is a row of the table.
type clusterOutcome struct {
	name     string
	served   []time.Duration // by shard: time until the remaining side accepted writes for the rest of the run; -1 if not during the partition
	stopped  time.Duration   // until the side that was cut off took its last write
	twice    time.Duration   // for how long both took writes of one shard
	lost, of [2]int          // of the side that was cut off, and of the other
	settled  time.Duration   // from the healing
	logs     string          // of all, for the report of a failure
}

// newClusterWorld starts a cluster. The caller calls close in any case.
func newClusterWorld(cut clusterCut) (*clusterWorld, error) {
	w := &clusterWorld{nodeTimeout: cut.nodeTimeout}
	var err error
	if w.net, err = netns.New(3); err != nil {
		return w, err
	}
	if w.bed, err = testbed.New(fixture.Programs); err != nil {
		return w, err
	}
	o := testbed.RedisClusterOptions{Layout: cut.layout, NodeTimeout: cut.nodeTimeout, Lines: cut.lines, Places: w.net.Places()}
	if cut.settings != nil {
		o.Kinds, o.DownAfter, o.SentinelLines = []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Ours}, downAfter, cut.settings
	}
	if w.RedisCluster, err = w.bed.RedisCluster(o); err != nil {
		return w, err
	}
	if cut.settings != nil {
		names, err := w.Names()
		if err != nil {
			return w, err
		}
		if err := testbed.Until(time.Minute, func() error { return w.Sees(names) }); err != nil {
			return w, err
		}
		<-time.After(clusterWarmUp)
	}
	w.load, err = w.Load(writeEvery)
	return w, err
}

func (w *clusterWorld) close() error {
	var err error
	if w.load != nil {
		w.load.End()
	}
	if w.RedisCluster != nil {
		w.Events.Close()
	}
	if w.bed != nil {
		err = w.bed.Close()
	}
	w.net.Close()
	return err
}

// takeOver has a replica take over as soon as it knows that the cluster is down, and who is
// cut off must know that, too: within two node-timeouts (CL-33).
func (w *clusterWorld) takeOver(replica string) error {
	knows := time.After(2 * w.nodeTimeout)
	err := testbed.Until(time.Minute, func() error {
		info, err := w.Node(replica).Info()
		if err == nil && info["cluster_state"] != "fail" {
			err = errors.New("it does not say fail")
		}
		return err
	})
	if err == nil {
		<-knows
		_, err = w.Node(replica).Do("CLUSTER", "FAILOVER", "TAKEOVER")
	}
	return err
}

// sides are the nodes of a shard that are cut off, and the others.
func (w *clusterWorld) sides(cut clusterCut, shard int) (off, left []*testbed.Node) {
	for _, n := range w.Shard(shard) {
		if slices.Index(w.Hosts, n.Host) < cut.off {
			off = append(off, n)
		} else {
			left = append(left, n)
		}
	}
	return off, left
}

// playCluster cuts, waits until the side that is left serves or has had time to, and heals.
func playCluster(cut clusterCut) (out clusterOutcome, err error) {
	out.name = cut.name
	w, err := newClusterWorld(cut)
	defer func() {
		if w.bed != nil && err != nil {
			err = fmt.Errorf("%s: %w\n%s", cut.name, err, w.bed.Logs(3000))
		}
		if e := w.close(); err == nil {
			err = e
		}
	}()
	if err != nil {
		return out, err
	}
	begin := time.Now()
	if err := w.net.Split(w.net.Hosts[:cut.off], w.net.Hosts[cut.off:]); err != nil {
		return out, err
	}
	for _, do := range []func(*clusterWorld) error{cut.behind, cut.command} {
		if do == nil {
			continue
		}
		if err := do(w); err != nil {
			return out, err
		}
	}
	var left [][]*testbed.Node
	for shard := range w.Shards() {
		_, some := w.sides(cut, shard)
		left = append(left, some)
	}
	served := w.load.SteadyAt(3*cut.nodeTimeout+8*time.Second, left...) == nil
	<-time.After(2 * cut.nodeTimeout) // both sides have decided what they do
	for _, some := range left {
		out.served = append(out.served, -1)
		if served {
			out.served[len(out.served)-1] = w.load.ServedAt(some, begin).Writable
		}
	}
	healed := time.Now()
	if err := w.net.Heal(); err != nil {
		return out, err
	}
	if err := w.Settle(time.Minute); err != nil {
		return out, err
	}
	out.settled = time.Since(healed)
	w.load.End()
	out.logs = w.bed.Logs(6000)
	return out, w.count(cut, &out, begin, healed)
}

// count adds up what each side had acknowledged while they were apart.
func (w *clusterWorld) count(cut clusterCut, out *clusterOutcome, begin, healed time.Time) error {
	for shard := range w.Shards() {
		off, left := w.sides(cut, shard)
		for side, nodes := range [][]*testbed.Node{off, left} {
			for _, n := range nodes {
				out.of[side] += w.load.Taken(n, begin)
				lost, err := w.load.Lost(n, begin)
				if err != nil {
					return err
				}
				out.lost[side] += lost
				if side == 0 {
					out.stopped = max(out.stopped, w.load.Last(n, begin, healed))
				}
			}
		}
		if len(off) > 0 && len(left) > 0 {
			out.twice = max(out.twice, w.load.Twice(off, left, begin, healed))
		}
	}
	return nil
}

// clusterTable is the outcomes as text.
func clusterTable(rows []clusterOutcome) string {
	var s strings.Builder
	t := tabwriter.NewWriter(&s, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "cut off\tthe rest serves shards after ms\tit took writes until ms\tboth ms\tlost: cut off\tof\tthe rest\tof\tagreed ms")
	for _, o := range rows {
		var served []string
		for _, d := range o.served {
			word := "never"
			if d >= 0 {
				word = fmt.Sprint(d.Milliseconds())
			}
			served = append(served, word)
		}
		fmt.Fprintf(t, "%s\t%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\n", o.name, strings.Join(served, ", "), o.stopped.Milliseconds(), o.twice.Milliseconds(),
			o.lost[0], o.of[0], o.lost[1], o.of[1], o.settled.Milliseconds())
	}
	t.Flush()
	return s.String()
}

// A host with most of the masters is cut off alive, and the other side takes over, by a person's
// command or by Sentinels: the host has stopped by then, as it lacks a shard, so no two masters
// serve at a time, and nothing is lost that the side that is left has acknowledged. Where the part
// that is cut off may go on serving Sentinels leave that to a person, and it loses nothing.
//
// Rule: CL-33, CL-92.
func TestClusterCutOff(t *testing.T) {
	needs(t)
	if *all {
		return // the table has it
	}
	for _, tc := range []struct {
		cut    string
		served bool
	}{
		{"host with two of three masters, TAKEOVER", true},
		{"host with two of three masters, Sentinels", true},
		{"site with two of three masters and a node of each shard, Sentinels", false},
	} {
		t.Run(tc.cut, func(t *testing.T) {
			t.Parallel()
			fixture.Admit(t)
			cuts := clusterCuts()
			o, err := playCluster(cuts[slices.IndexFunc(cuts, func(c clusterCut) bool { return c.name == tc.cut })])
			require.NoError(t, err)
			t.Log("\n" + clusterTable([]clusterOutcome{o}))
			require.Equal(t, tc.served, !slices.Contains(o.served, -1))
			require.Zero(t, o.twice, o.logs)
			goesOn := 0 // the side whose writes count
			if tc.served {
				goesOn = 1
			}
			require.Zero(t, o.lost[goesOn], o.logs)
		})
	}
}

// Every cut of a Redis Cluster.
func TestClusterTable(t *testing.T) {
	tier.OnRequest(t)
	needs(t)
	if !*all {
		return // it takes some minutes: make partitions
	}
	var rows []clusterOutcome
	for _, cut := range clusterCuts() {
		t.Run(cut.name, func(t *testing.T) {
			o, err := playCluster(cut)
			require.NoError(t, err)
			rows = append(rows, o)
		})
	}
	fmt.Println(clusterTable(rows))
}
