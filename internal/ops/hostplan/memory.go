package hostplan

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/rules/membership"
)

// This file derives maxmemory from the hosts' memory.
//
// Rule: M-140.

const mebibyte = 1 << 20

const limitComment = "# gosentinel apply derives this limit from the hosts' memory. A later maxmemory line wins.\n"

var limitLines = regexp.MustCompile(`^` + regexp.QuoteMeta(limitComment) + `maxmemory (\d{1,12})mb\n`)

// DerivedLimit returns the maxmemory that apply has put into server.conf, or 0.
func (f Files) DerivedLimit() int64 {
	match := limitLines.FindSubmatch(WithLF(f["server.conf"]))
	if match == nil {
		return 0
	}
	count, _ := strconv.ParseInt(string(match[1]), 10, 64) // it has at most 12 digits
	return count * mebibyte
}

// SetsLimit reports whether server.conf, or one of these files that it includes, sets maxmemory.
func (f Files) SetsLimit() bool {
	return slices.ContainsFunc(f.lines("server.conf"), func(line string) bool { return strings.EqualFold(strings.Fields(line)[0], "maxmemory") })
}

// AddLimit puts a limit first in server.conf, so that an included file from elsewhere can override it.
func (f Files) AddLimit(limit int64) {
	if limit == 0 || f.IsWitness() || f.SetsLimit() {
		return
	}
	f["server.conf"] = fmt.Appendf(nil, "%smaxmemory %dmb\n%s", limitComment, limit/mebibyte, f["server.conf"])
}

// LeavesLimitToHost reports whether server.conf makes the supervisor derive maxmemory.
func (f Files) LeavesLimitToHost() bool {
	return bytes.HasPrefix(f["server.conf"], []byte(membership.HostLimitLine))
}

// LeaveLimitToHost makes the supervisor derive maxmemory, unless the files have one.
//
// Rule: M-141.
func (f Files) LeaveLimitToHost() {
	if !f.IsWitness() && !f.SetsLimit() {
		f["server.conf"] = append([]byte(membership.HostLimitLine+"\n"), f["server.conf"]...)
	}
}

// Memory is what a host reports about its memory and the group's use of it.
type Memory struct {
	// Total is for all servers of the host, and PerServer is the limit of a server's own cgroup, or 0.
	Total, PerServer int64
	// Neighbors are the other groups on the host.
	Neighbors []Neighbor `json:",omitempty"`
	// HasOwnLimit says that the operator's files set maxmemory.
	HasOwnLimit bool
	// Evicts says that the new files or a running server have an eviction policy.
	Evicts bool
	// Used has the bytes that count toward maxmemory, for each shard whose server responds. That of a group is "".
	Used map[string]int64 `json:",omitempty"`
	// NodeLimits has the maxmemory of each cluster node that responds.
	NodeLimits []int64 `json:",omitempty"`
	// Stored are the shards that have data files of some size.
	Stored []string `json:",omitempty"`
}

// Neighbor is another group that has servers on a host.
type Neighbor struct {
	Group        string
	Servers      int
	DerivedLimit int64
}

// MemoryHost is a host with servers.
type MemoryHost struct {
	Memory
	Name    string
	Servers int // of this group, after the run
	IsNew   bool
}

func (h MemoryHost) share() int64 {
	servers := h.Servers
	for _, neighbor := range h.Neighbors {
		servers += neighbor.Servers
	}
	return membership.MemoryShare(h.Total, h.PerServer, servers)
}

// MemoryGroup is the input of Limit.
type MemoryGroup struct {
	Hosts []MemoryHost
	// Present is the derived limit that the group has, or 0.
	Present int64
	// IsNew says that the group has never run.
	IsNew bool
	// IsPartial says that a host with servers is skipped, or cannot report its memory.
	IsPartial bool
}

// MemoryLimit is the maxmemory of each server.
type MemoryLimit struct {
	Bytes    int64 // 0 means that none is derived
	Warnings []string
	// Risk, if set, is why a new host should not join.
	Risk string
}

// Limit returns the share of the smallest host. It keeps the present limit, or none, unless
// the servers show that a lower one neither evicts keys nor rejects writes.
func (g MemoryGroup) Limit() MemoryLimit {
	hosts := slices.DeleteFunc(slices.Clone(g.Hosts), func(h MemoryHost) bool { return h.HasOwnLimit })
	if len(hosts) == 0 && g.IsPartial {
		return MemoryLimit{Bytes: g.Present}
	}
	if len(hosts) == 0 {
		return MemoryLimit{}
	}
	smallest := slices.MinFunc(hosts, func(a, b MemoryHost) int { return cmp.Compare(a.share(), b.share()) })
	share := smallest.share()
	limit := MemoryLimit{Bytes: g.Present, Warnings: neighborWarnings(hosts)}
	if membership.IsNearLimit(share, g.Present) || (g.IsPartial && g.Present > 0 && share > g.Present) {
		return limit
	}
	obstacle := g.obstacle(share)
	if obstacle == "" {
		limit.Bytes = share
		return limit
	}
	text := fmt.Sprintf("%s has memory for a maxmemory of %s, but %s", smallest.Name, mebibytes(share), obstacle)
	if smallest.IsNew && g.Present > 0 {
		limit.Risk = text + ". Use a larger host, or set maxmemory in server.conf"
		return limit
	}
	kept := "The servers get no limit"
	if g.Present > 0 {
		kept = "The limit stays at " + mebibytes(g.Present)
	}
	limit.Warnings = append(limit.Warnings, text+". "+kept+", so the kernel may kill them; repeat apply when that has changed, or set maxmemory in server.conf")
	return limit
}

// obstacle returns why the servers cannot get a limit, or "".
func (g MemoryGroup) obstacle(limit int64) string {
	if g.Present > 0 && limit > g.Present {
		return ""
	}
	used, isKnown := g.used()
	evicts := slices.ContainsFunc(g.Hosts, func(h MemoryHost) bool { return h.Evicts })
	needed := membership.MemoryNeeded(used)
	switch {
	case evicts && g.Present == 0 && !g.IsNew:
		return "a first limit would make maxmemory-policy evict keys"
	case !isKnown:
		return "no running server can show that the data fits"
	case needed > limit:
		return fmt.Sprintf("the data needs %s with a margin", mebibytes(needed))
	case g.IsPartial && g.Present == 0 && !g.IsNew:
		return "another host is skipped or cannot report its memory"
	}
	return ""
}

// used returns the use of the fullest server. It is unknown if a shard has data and no server that responds.
func (g MemoryGroup) used() (most int64, isKnown bool) {
	responds := map[string]bool{}
	var stored []string
	for _, h := range g.Hosts {
		stored = append(stored, h.Stored...)
		for shard, used := range h.Used { // order does not matter
			responds[shard], most = true, max(most, used)
		}
	}
	isHidden := slices.ContainsFunc(stored, func(shard string) bool { return !responds[shard] })
	return most, !isHidden && (g.IsNew || len(responds) > 0)
}

// neighborWarnings names the groups whose limit dates from before they had to share a host.
func neighborWarnings(hosts []MemoryHost) (warnings []string) {
	for _, h := range hosts {
		for _, neighbor := range h.Neighbors {
			fair := MemoryHost{Total: h.Total, Neighbors: h.Neighbors, Servers: h.Servers}.share()
			if neighbor.DerivedLimit > fair && !membership.IsNearLimit(fair, neighbor.DerivedLimit) {
				warnings = append(warnings, "the group "+neighbor.Group+" shares a host with this one; run apply for it too, which lowers its maxmemory")
			}
		}
	}
	slices.Sort(warnings)
	return slices.Compact(warnings)
}
