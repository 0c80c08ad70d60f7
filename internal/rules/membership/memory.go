package membership

import "math/bits"

// HostLimitLine is the line of a server's configuration that makes its supervisor derive maxmemory. The hosts'
// files store it, so its text must not change.
const HostLimitLine = "# gosentinel server derives maxmemory from this host's memory, unless a line sets it."

// MasterLimit is the field of the reply to SENTINEL REGISTER that has the master's maxmemory, if it has one.
const MasterLimit = "master-maxmemory"

// MemoryShare is the maxmemory for one of a host's servers. It leaves half of the memory for forks,
// replication buffers and the other programs. perServer is the limit of the server's own cgroup, or 0.
//
// Rule: M-140.
func MemoryShare(total, perServer int64, servers int) int64 {
	available := total / int64(servers)
	if perServer > 0 {
		available = min(available, perServer)
	}
	return max(available/2/mebibyte, 1) * mebibyte
}

// MemoryNeeded is the lowest limit for a server that uses that many bytes. The margin covers the
// replication backlog, and stays clear of the warning at 90%.
func MemoryNeeded(used int64) int64 { return used + max(used/4, 4*mebibyte) }

// IsNearLimit ignores the small changes of a host's memory that come with another kernel.
func IsNearLimit(a, b int64) bool { return max(a-b, b-a) <= b/20 }

// HostMemory describes a server that has the group's data, and whose supervisor derives its limit.
type HostMemory struct {
	// Share is the result of MemoryShare. Present is the derived limit that the server has, or 0.
	Share, Present, Used int64
	// WouldEvict says that the server has keys and an eviction policy.
	WouldEvict bool
	// MasterLimit is the maxmemory of a replica's master, or 0.
	MasterLimit int64
	// HasJustLoaded says that a master's data can have grown regardless of Present, as in a restore.
	HasJustLoaded bool
}

// Limit returns the server's maxmemory, or 0 for none.
//
// Rule: M-141.
func (h HostMemory) Limit() int64 {
	// A replica holds whatever its master accepts. A limit that followed its use would grow with each failover.
	if h.MasterLimit > 0 {
		return h.MasterLimit
	}
	// Hosts of one size report slightly different totals, and should get the same limit.
	const significantBits = 5
	dropped := max(bits.Len64(uint64(h.Share))-significantBits, 0)
	share := h.Share >> dropped << dropped
	limit, needed := h.Present, MemoryNeeded(h.Used)
	switch {
	case h.Present == 0 && h.WouldEvict, IsNearLimit(share, h.Present):
	case share >= needed, h.Present > 0 && share > h.Present:
		limit = share
	}
	// The same data differs by up to a tenth after loading, so a full server does not raise its own limit.
	if limit > 0 && h.HasJustLoaded && h.Used > limit+limit/10 {
		return (needed/mebibyte + 1) * mebibyte
	}
	return limit
}
