package membership

import (
	"cmp"
	"math/bits"
)

// HostLimitLine is the line of a server's configuration that makes its supervisor derive maxmemory. The hosts'
// files store it, so its text must not change.
const HostLimitLine = "# gosentinel server derives maxmemory from this host's memory, unless a line sets it."

// MasterLimit is the field of the reply to SENTINEL REGISTER that has the master's maxmemory, if it has one.
const MasterLimit = "master-maxmemory"

// OwnShare is the code of the condition whose text is the share of a supervisor that derives maxmemory.
const OwnShare = "memory-share"

// SmallestShare and AllShares are the fields of the reply to SENTINEL REGISTER that hold a GroupShare.
const SmallestShare, AllShares = "smallest-share", "all-shares"

// GroupShare is what the supervisors of a group or shard have reported about their memory. It is zero if none
// derives maxmemory, or if the Sentinel has no current INFO of the master.
type GroupShare struct {
	Smallest int64
	// IsComplete says that the supervisor of every known server has reported.
	IsComplete bool
}

// GroupMemory combines the Sentinels' replies. Where they differ, it errs toward a limit that the master's
// data fits, and that does not rise.
//
// Rule: M-141.
func GroupMemory(reports []Report) (masterLimit int64, group GroupShare) {
	for _, r := range reports {
		masterLimit = max(masterLimit, r.MasterLimit)
		switch {
		case r.Share.Smallest <= 0:
		case group.Smallest == 0:
			group = r.Share
		default:
			group = GroupShare{min(group.Smallest, r.Share.Smallest), group.IsComplete && r.Share.IsComplete}
		}
	}
	return masterLimit, group
}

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

// RoundShare gives hosts of one size the same share, although they report slightly different totals.
func RoundShare(share int64) int64 {
	const significantBits = 5
	dropped := max(bits.Len64(uint64(share))-significantBits, 0)
	return share >> dropped << dropped
}

// HostMemory describes a server that has the group's data, and whose supervisor derives its limit.
type HostMemory struct {
	// Share is the result of RoundShare, or 0 if it is unknown. Present is the derived limit that the server has, or 0.
	Share, Present, Used int64
	// WouldEvict says that the server has keys and an eviction policy.
	WouldEvict bool
	IsReplica  bool
	// MasterLimit and Group are the results of GroupMemory.
	MasterLimit int64
	Group       GroupShare
	// IsNewMaster says that a master's data can have grown regardless of Present: in a restore, or while it was a replica.
	IsNewMaster bool
}

// Limit returns the server's maxmemory, or 0 for none. The master decides for all servers, because each
// replica holds whatever the master accepts, and must not evict or reject that after its promotion.
//
// Rule: M-141.
func (h HostMemory) Limit() int64 {
	if !h.IsReplica {
		return h.masterLimit()
	}
	if h.MasterLimit == 0 && h.Group.Smallest == 0 {
		return h.Present // no Sentinel has said that the master has no limit
	}
	return h.MasterLimit
}

func (h HostMemory) masterLimit() int64 {
	share := min(h.Share, cmp.Or(h.Group.Smallest, h.Share))
	needed := (MemoryNeeded(h.Used) + mebibyte - 1) / mebibyte * mebibyte
	// Data that exceeds the smallest share keeps its margin, but gets no more than that.
	wanted := max(share, needed)
	switch {
	case h.Present == 0 && (h.WouldEvict || needed > h.Share):
		return 0 // as with apply, a first limit must be harmless
	case h.Present == 0:
		return wanted
	case h.IsNewMaster && h.Used > h.Present+h.Present/10:
		// The same data differs by up to a tenth after loading, so a full server does not raise its own limit.
		return needed
	case h.Share == 0:
		return h.Present
	case share > h.Present && h.Group.IsComplete && !IsNearLimit(share, h.Present):
		return share // a server that has not reported could be the smallest
	case wanted < h.Present && !IsNearLimit(wanted, h.Present):
		return wanted
	}
	return h.Present
}
