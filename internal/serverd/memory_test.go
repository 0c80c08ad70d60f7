package serverd

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
)

// systemWith takes names and contents in turn.
func systemWith(files ...string) fstest.MapFS {
	system := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal: 2097152 kB\n")}}
	for k := 0; k < len(files); k += 2 {
		system[files[k]] = &fstest.MapFile{Data: []byte(files[k+1] + "\n")}
	}
	return system
}

// Rule: M-141.
func TestSupervisorDerivesAndKeepsALimit(t *testing.T) {
	needServer(t)
	const config, full = membership.HostLimitLine + "\n", "used_memory:1073741824"
	h := newHost(t)
	start := func(config string) {
		h.start(config)
		h.hostLimit.system = systemWith()
	}
	follow := func(config, info string) []string {
		h.poll(info)
		h.edit(config)
		require.Empty(t, h.reloadFailure())
		return h.server.distinct("CONFIG SET")
	}
	start("")
	require.Empty(t, follow("", "used_memory:9"), "a self-managed server")
	require.Empty(t, h.reportedShare())
	start(config + "maxmemory 0")
	require.Empty(t, follow(config+"maxmemory 0", "used_memory:9"), "the operator's setting")
	require.Empty(t, h.reportedShare())
	const cache = config + "maxmemory-policy allkeys-lru"
	start(cache)
	require.Empty(t, follow(cache, "used_memory:9 db0:keys=1,expires=0"), "it would evict keys")
	start(config)
	require.Empty(t, follow(config, full), "it would reject writes")
	start(config)
	require.Equal(t, "1073741824", h.reportedShare())
	h.hostLimit.ofMaster = 1 << 30
	require.Empty(t, follow(config, "used_memory:9 role:slave master_link_status:down"), "the size of the data is unknown")
	sent := follow(config, "used_memory:9 role:slave master_link_status:up")
	require.Len(t, sent, 1)
	require.Regexp(t, " client-output-buffer-limit .* maxmemory 1073741824", sent[0])

	start(config)
	require.Contains(t, h.config.lines, "maxmemory 1073741824")
	require.Equal(t, sent, follow(config, full))
	h.hostLimit.group.Smallest = 1 << 29
	require.Equal(t, sent, follow(config, full), "the data exceeds a replica's share")
	follow(config, "used_memory:9")
	require.Equal(t, "536870912", h.config.value("maxmemory"))
	require.Equal(t, "1073741824", h.reportedShare())
	follow(config+"maxmemory 3gb", full)
	follow(config+"maxmemory 3gb", full)
	require.Equal(t, "3gb", h.config.value("maxmemory"))
	require.NoFileExists(t, h.path(limitFile))
	require.Empty(t, h.reportedShare())

	h.write(limitFile, `{"version":2,"bytes":5}`)
	require.Zero(t, h.config.recordedLimit())
}

// Rule: M-141.
func TestMemoryShareRespectsCgroupsAndOtherGroups(t *testing.T) {
	const unit, limit = "0::/a.slice/b.service", "419430400"
	for name, tc := range map[string]struct {
		system fstest.MapFS
		want   int64 // in MiB, for one of two servers
	}{
		"host":            {systemWith("proc/self/cgroup", unit, "sys/fs/cgroup/a.slice/memory.max", "max"), 512},
		"unit":            {systemWith("proc/self/cgroup", unit, "sys/fs/cgroup/a.slice/b.service/memory.high", limit), 200},
		"slice":           {systemWith("proc/self/cgroup", unit, "sys/fs/cgroup/a.slice/memory.max", limit), 100},
		"container":       {systemWith("proc/self/cgroup", "0::/", "sys/fs/cgroup/memory.max", limit), 100},
		"version 1":       {systemWith("proc/self/cgroup", "5:cpu:/\n4:memory:/b", "sys/fs/cgroup/memory/b/memory.limit_in_bytes", limit), 200},
		"hidden ancestor": {systemWith("proc/self/cgroup", "4:memory:/", "sys/fs/cgroup/memory/memory.stat", "rss 1\nhierarchical_memory_limit "+limit+"\nswap 0"), 100},
		"unknown":         {fstest.MapFS{}, 0},
	} {
		require.Equal(t, tc.want<<20, memoryShare(tc.system, 2), name)
	}
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root, systemWith("own/supervisor.conf", "", "witness/sentinel.conf", "",
		"shop/supervisor.conf", "", "shop/server.conf", "", "shop/s0.conf", "", "shop/s1.conf", "")))
	require.Equal(t, 3, serversBeside(filepath.Join(root, "own", "server.conf")))
}
