package doctor

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/diagnosis"
)

// fleetWithDeadHost has n groups like that of sound, on the same hosts. The host of their second replicas is down.
func fleetWithDeadHost(n int, isCluster bool) *Facts {
	f := sound()
	f.Instances = nil
	var names []string
	for i := range f.Sentinels {
		f.Sentinels[i].Masters = nil
	}
	for k := range n {
		one, name, port := sound(), fmt.Sprintf("mm/s%d", k), strconv.Itoa(7000+k)
		dead := "10.0.0.3:" + port
		names = append(names, name)
		for i := range one.Sentinels {
			s, m := &f.Sentinels[i], one.Sentinels[i].Masters[0]
			m.Name, m.Fields["name"], m.Fields["port"] = name, name, port
			for j, r := range m.Replicas {
				r["port"], r["master-port"], m.Standings[j].Replica = port, port, r["ip"]+":"+port
			}
			m.Replicas[1]["flags"], m.Standings[1].Fit = "slave,s_down", false
			m.ConnectionErrors = map[string]ConnectionError{dead: {Fault: "timeout", Text: "i/o timeout"}}
			m.Diagnosis = &diagnosis.Diagnosis{Problems: []diagnosis.Problem{{Code: "replica-down", Codes: []string{"replica-down"}, Host: "10.0.0.3", Addresses: []string{dead}, Cause: dead + " is down"}}}
			s.Masters = append(s.Masters, m)
			s.Problems = append(s.Problems, Problem{Code: "replica-down", Master: name, Address: dead, Cause: dead + " is down"})
		}
		for _, i := range one.Instances {
			i.Address, i.Master = strings.Replace(i.Address, "6379", port, 1), name
			i.Config["min-replicas-to-write"] = "0"
			for field, value := range i.Info {
				i.Info[field] = strings.Replace(value, "6379", port, 1)
			}
			if i.Address == dead {
				i = Instance{Address: dead, Master: name, Refusal: "i/o timeout"}
			}
			f.Instances = append(f.Instances, i)
		}
	}
	if isCluster {
		for i := range f.Sentinels {
			f.Sentinels[i].Clusters = []Cluster{{Name: "mm", State: "ok", Shards: names}}
		}
	}
	return f
}

// Each address that a check reads from a view is an allocation, so their count shows a search through all groups.
func TestWorkForEachGroupIsConstant(t *testing.T) {
	perGroup := func(n int) float64 {
		f := fleetWithDeadHost(n, true)
		return testing.AllocsPerRun(1, func() { Run(f, Checks) }) / float64(n)
	}
	require.Less(t, perGroup(100), 1.1*perGroup(20))
}

// onLoopback makes every host of fleetWithDeadHost resolve to a loopback address.
func onLoopback(f *Facts) *Facts {
	for _, v := range newLook(f).groups[0].views {
		for _, node := range slices.Concat([]Fields{v.Fields}, v.Replicas, v.Sentinels) {
			f.Names = append(f.Names, Name{Host: node["ip"], Answers: [][]string{{strings.Replace(node["ip"], "10.", "127.", 1)}}})
		}
	}
	return f
}

// A loopback address is a fault only if some group has a remote one, which must not be searched for each time.
func TestWorkForEachGroupIsConstantOnLoopback(t *testing.T) {
	perGroup := func(n int) float64 {
		f := onLoopback(fleetWithDeadHost(n, false))
		return testing.AllocsPerRun(1, func() { Run(f, Checks) }) / float64(n)
	}
	require.Less(t, perGroup(100), 1.1*perGroup(20))

	f := onLoopback(fleetWithDeadHost(3, false))
	require.False(t, newLook(f).leadsHome("127.0.0.1"))
	f.Sentinels[0].Masters[2].Replicas[0]["ip"] = "192.0.2.1"
	require.True(t, newLook(f).leadsHome("127.0.0.1"))
}

func TestRelayedProblemIsComparedWithFindingsOfItsOwnGroup(t *testing.T) {
	l := newLook(fleetWithDeadHost(20, false))
	details, s := l.preview(detailedBy["replica-down"]), &l.Sentinels[0]
	require.GreaterOrEqual(t, len(details), 20)
	x := l.indexSubjects(details)
	for _, p := range s.Problems {
		candidates := l.subjectCandidates(x, s, p)
		require.Less(t, len(candidates), 5)
		for k, f := range details {
			require.Equal(t, l.sharesSubject(f, s, p), slices.Contains(candidates, k), f.Subject)
		}
	}
}

func TestCauseIsComparedWithFindingsOfItsOwnGroup(t *testing.T) {
	compared := func(n int) int {
		f := fleetWithDeadHost(n, false)
		l := newLook(f)
		g := l.groups[0]
		return len(l.findingsAbout(l.indexFindings(Run(f, Checks)), g, g.diagnosis().Problems[0].Addresses))
	}
	require.Positive(t, compared(2))
	require.Equal(t, compared(2), compared(20))
}

// The time for each group should not depend on their number.
func BenchmarkDeadHost(b *testing.B) {
	for _, isCluster := range []bool{false, true} {
		for _, n := range []int{30, 300, 3000} {
			b.Run(fmt.Sprintf("cluster=%t/groups=%d", isCluster, n), func(b *testing.B) {
				f := fleetWithDeadHost(n, isCluster)
				b.ReportAllocs()
				for b.Loop() {
					ByCause(f, Lasting(Run(f, Checks), Run(f, Checks)))
				}
			})
		}
	}
}
