package rollout

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
)

const megabyte = 1 << 20

// setMemory takes megabytes.
func (s *site) setMemory(used int64, totals map[string]int64) {
	for name, total := range totals {
		h := s.hosts[name]
		h.adjust = func(p *Plan) {
			p.Memory = &hostplan.Memory{Total: total * megabyte}
			if h.runs {
				p.Memory.Used = map[string]int64{"": used * megabyte}
			}
		}
	}
}

func (s *site) hasLimit(megabytes int64, hosts ...string) {
	s.t.Helper()
	for _, host := range hosts {
		require.Equal(s.t, megabytes*megabyte, s.hosts[host].files.DerivedLimit(), host)
	}
}

// Rule: M-140.
func TestLimitFollowsTheSmallestHost(t *testing.T) {
	s := newSite(t)
	s.setMemory(300, map[string]int64{"a": 4000, "b": 4000, "c": 2000, "d": 600})
	s.applies("own")
	s.hasLimit(1000, "a", "b", "c")
	s.applies("own")
	s.did("")
	s.applies("own", "c")
	s.did("")

	s.replaceCWithD()
	s.refuses("own", "d has memory for a maxmemory of 300.0 MiB, but the data needs 375.0 MiB")
	s.setMemory(100, map[string]int64{"a": 4000, "b": 4000, "c": 2000, "d": 600})
	s.applies("own")
	s.hasLimit(300, "a", "b", "d")

	s.sh("echo 'maxmemory 0' >>own/server.conf")
	s.applies("own")
	s.hasLimit(0, "a", "b", "d")
}

// Rule: M-140.
func TestRunningGroupGetsALimitIfItsDataFits(t *testing.T) {
	s := runningSite(t)
	hosts := map[string]int64{"a": 1000, "b": 1000, "c": 1000}
	s.setMemory(450, hosts)
	s.applies("own")
	s.did("")
	require.Contains(t, strings.Join(s.output, "\n"), "The servers get no limit")
	s.setMemory(100, hosts)
	s.applies("own")
	s.did("install b, install c, install a")
	s.hasLimit(500, "a", "b", "c")

	dir, err := bootstrap.Open(s.path("own"))
	require.NoError(t, err)
	defer dir.Close()
	require.NoError(t, Derive(dir, dir.Hosts, s.print))
	require.EqualValues(t, 500*megabyte, dir.Files["a"].DerivedLimit(), "apply --local keeps the limit")
}

// Rule: M-141.
func TestLocalLeavesTheLimitToTheHostsUntilApplyHasOne(t *testing.T) {
	s := runningSite(t)
	local := func() {
		dir, err := bootstrap.Open(s.path("own"))
		require.NoError(t, err)
		defer dir.Close()
		s.output = nil
		require.NoError(t, Derive(dir, dir.Hosts, s.print))
		require.Empty(t, s.output)
		for host, files := range dir.Files {
			s.hosts[host].files["server.conf"], s.hosts[host].files["manifest.json"] = files["server.conf"], files["manifest.json"]
		}
	}
	require.False(t, s.hosts["b"].files.LeavesLimitToHost())
	local()
	require.True(t, s.hosts["b"].files.LeavesLimitToHost())
	s.applies("own") // no host reports its memory
	require.True(t, s.hosts["b"].files.LeavesLimitToHost())

	// The group is too full for a first limit, and keeps the highest that a master has.
	s.setMemory(470, map[string]int64{"a": 1000, "b": 1000, "c": 1000})
	measure := s.hosts["a"].adjust
	s.hosts["a"].adjust = func(p *Plan) {
		measure(p)
		p.Data = &hostplan.DataChange{Usage: &hostplan.Usage{MaxMemory: 400 * megabyte}}
		p.Memory.NodeLimits = []int64{400 * megabyte, 496 * megabyte}
	}
	s.applies("own")
	s.hasLimit(496, "a", "b", "c")
	local()
	s.hasLimit(496, "a", "b", "c")
	require.False(t, s.hosts["b"].files.LeavesLimitToHost())
}

// Rule: M-140.
func TestAgentMeasuresMemory(t *testing.T) {
	m := installedMachine(t)
	for path, text := range map[string]string{
		"/proc/meminfo": "MemTotal: 9000 kB\n", "/sys/fs/cgroup/memory.max": "8000000\n",
		bootstrap.ConfigRoot + "/other/server.conf": "port 1\n", bootstrap.ConfigRoot + "/left/server.conf": "port 2\n",
		bootstrap.ConfigRoot + "/witness/sentinel.conf": "port 3\n",
	} {
		require.NoError(t, os.MkdirAll(filepath.Dir(m.path(path)), 0o700))
		require.NoError(t, os.WriteFile(m.path(path), []byte(text), 0o600))
	}
	const show = "show --property=MemoryMax,MemoryHigh,MemoryLimit,Slice -- "
	m.replies["show --property=UnitFileState --value gosentinel-server@left"] = "disabled"
	m.replies[show+serverUnit] = "Slice=a.slice\nMemoryHigh=infinity\nMemoryMax=5000000"
	m.replies[show+"a.slice"] = "Slice=-.slice\nMemoryMax=infinity"
	m.replies[show+"-.slice"] = "Slice=\nMemoryMax=7000000"
	m.Group = "m"
	require.NoError(t, m.open())
	installed, err := m.readSetup(m.dir, m.files)
	require.NoError(t, err)
	want := &hostplan.Memory{Total: 7000000, PerServer: 5000000, Neighbors: []hostplan.Neighbor{{Group: "other", Servers: 1}}, Used: map[string]int64{}}
	require.Equal(t, want, m.measureMemory(t.Context(), setup{}, installed))
	delete(m.replies, show+"-.slice")
	require.EqualValues(t, 8000000, m.measureMemory(t.Context(), setup{}, installed).Total)
}
