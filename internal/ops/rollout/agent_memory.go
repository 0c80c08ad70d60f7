package rollout

import (
	"cmp"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
)

// measureMemory returns nil for a witness, or if the host's memory is unknown.
//
// Rule: M-140.
func (h *agent) measureMemory(ctx context.Context, before, after setup) *hostplan.Memory {
	total := h.totalMemory()
	if after.server == nil || total == 0 {
		return nil
	}
	derived := after.files.DerivedLimit()
	m := &hostplan.Memory{
		Total: lowest(total, h.containerLimit()), Neighbors: h.neighbors(), Used: map[string]int64{},
		HasOwnLimit: after.server.Value("maxmemory") != "" && (derived == 0 || derived != after.storage().MaxMemory),
		Evicts:      evicts(after.server.Value("maxmemory-policy")),
	}
	for _, server := range after.servers {
		own, shared := h.unitLimits(h.unitOf(server.Server))
		m.PerServer, m.Total = lowest(m.PerServer, own), lowest(m.Total, shared)
		if hasData(server.Value("dir")) {
			m.Stored = append(m.Stored, server.Shard)
		}
	}
	for _, server := range before.servers {
		usage := before.usage(ctx, server)
		if usage != nil {
			m.Used[server.Shard], m.Evicts = usage.UsedBytes, m.Evicts || usage.Evicts
		}
		if usage != nil && server.Shard != "" {
			m.NodeLimits = append(m.NodeLimits, usage.MaxMemory)
		}
	}
	return m
}

func evicts(policy string) bool { return policy != "" && !strings.EqualFold(policy, "noeviction") }

// lowest returns the lower of two limits, of which 0 means none.
func lowest(a, b int64) int64 { return cmp.Or(min(a, b), a, b) }

// parseLimit returns 0 for "max", "infinity" and a missing value.
func parseLimit(text string) int64 {
	limit, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	return max(limit, 0)
}

// containerLimit returns the limit of the root cgroup, which has one only in a container. The agent's
// own cgroup is that of an ssh session, and says nothing about the services.
func (h *agent) containerLimit() (limit int64) {
	for _, file := range []string{"memory.max", "memory/memory.limit_in_bytes"} {
		text, _ := os.ReadFile(h.path("/sys/fs/cgroup", file))
		limit = lowest(limit, parseLimit(string(text)))
	}
	return limit
}

// unitLimits returns the limit of a unit and the lowest of the slices around it. The unit need not run.
func (h *agent) unitLimits(unit string) (own, shared int64) {
	const maxDepth = 16
	own, slice := h.unitLimit(unit)
	for depth := 0; slice != "" && depth < maxDepth; depth++ {
		var limit int64
		limit, slice = h.unitLimit(slice)
		shared = lowest(shared, limit)
	}
	return own, shared
}

func (h *agent) unitLimit(unit string) (limit int64, slice string) {
	text, _ := h.systemctl("show --property=MemoryMax,MemoryHigh,MemoryLimit,Slice -- " + unit) // state reports a systemctl that fails
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		switch name {
		case "MemoryMax", "MemoryHigh", "MemoryLimit":
			limit = lowest(limit, parseLimit(value))
		case "Slice":
			slice = value
		}
	}
	return limit, slice
}

// neighbors leaves out a group from which the host has been removed. Its files stay, but its units are disabled.
func (h *agent) neighbors() (neighbors []hostplan.Neighbor) {
	entries, _ := fs.ReadDir(h.root.FS(), ".") // the agent has opened it
	for _, entry := range entries {
		group := entry.Name()
		if group == h.Group || !bootstrap.IsGroupName(group) {
			continue
		}
		files, _ := bootstrap.ReadFiles(h.root.FS(), group) // the files that it could read still count
		if files["server.conf"] == nil {
			continue
		}
		servers := slices.DeleteFunc(files.Servers(), func(server hostplan.Server) bool {
			state, _ := h.systemctl("show --property=UnitFileState --value " + serverUnitOf(group, server))
			return state == "disabled"
		})
		if len(servers) > 0 {
			neighbors = append(neighbors, hostplan.Neighbor{Group: group, Servers: len(servers), DerivedLimit: files.DerivedLimit()})
		}
	}
	return neighbors
}

// hasData reports whether a data directory has more than an empty server leaves.
func hasData(dir string) bool {
	const emptySize = 1 << 20
	if !filepath.IsAbs(dir) {
		return false
	}
	var size int64
	_ = filepath.Walk(realPath(dir), func(_ string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() {
			size += info.Size()
		}
		if size > emptySize {
			return filepath.SkipAll
		}
		return nil
	})
	return size > emptySize
}
