package proxyd

import (
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/proxy/engine"
)

const (
	defaultClientBuffer = 256 << 20
	defaultTotalBuffer  = 1 << 30
	// The buffer limits do not count the runtime, the script cache and the small buffers of ordinary clients.
	baseMemory      = 64 << 20
	memoryPerClient = 8 << 10
)

// memoryBudget returns the engine's limits and the soft limit for Go's runtime, given how much
// memory the process may use.
//
// Rule: P-92.
func memoryBudget(set *Settings, available int64) (limits engine.Limits, soft int64) {
	limits = engine.Limits{MaxClients: set.Clients, ClientBuffer: set.ClientBuffer, TotalBuffer: set.TotalBuffer, IdleTimeout: set.IdleTimeout}
	if limits.TotalBuffer == 0 {
		limits.TotalBuffer = min(defaultTotalBuffer, available/2)
	}
	// The extra quarter is for garbage; without it, full buffers would keep the collector running.
	soft = limits.TotalBuffer + limits.TotalBuffer/4 + baseMemory + int64(set.Clients)*memoryPerClient
	return limits, min(soft, available/10*9)
}

// applyMemoryLimits sets the runtime's soft limit, unless the operator has, and returns the engine's limits.
func (s *server) applyMemoryLimits() engine.Limits {
	available := cgroupMemoryLimit(os.DirFS("/"))
	limits, soft := memoryBudget(&s.set, available)
	if limits.TotalBuffer >= available {
		s.log.Warn("total-buffer-limit is not below the cgroup's memory limit; lower it, or the kernel may kill the proxy",
			"total-buffer-limit", limits.TotalBuffer, "cgroup", available)
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(soft)
	}
	return limits
}

// cgroupMemoryLimit returns the lowest memory limit of the process's cgroup and its ancestors, or
// math.MaxInt64. In a container only the root of the mount may exist, and it has the container's limit.
func cgroupMemoryLimit(root fs.FS) int64 {
	limit := int64(math.MaxInt64)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // without cgroups there is no limit
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) != 3 {
			continue
		}
		mount, file := "sys/fs/cgroup", "memory.max"
		if slices.Contains(strings.Split(fields[1], ","), "memory") { // version 1
			mount, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		} else if fields[1] != "" {
			continue
		}
		for dir := path.Join("/", fields[2]); ; dir = path.Dir(dir) {
			text, _ := fs.ReadFile(root, path.Join(mount, dir, file))
			if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && n > 0 {
				limit = min(limit, n)
			}
			if dir == "/" {
				break
			}
		}
	}
	return limit
}
