package hostplan

import (
	"fmt"
	"maps"

	"gosentinel/replication"
)

// Storage has the settings of a server that can cost it data.
type Storage struct {
	MaxMemory int64 // bytes; 0 means no limit
	Databases int
	Dir       string
	FileNames string // of the snapshot and the append-only files
}

// Usage is what a running server reports.
type Usage struct {
	MaxMemory int64 // differs from the file's value after CONFIG SET
	UsedBytes int64 // that count toward MaxMemory
	Databases int   // up to the last one that has keys
	Version   replication.Version
	Evicts    bool `json:",omitempty"` // it has an eviction policy
}

// DataChange describes the update of one server.
type DataChange struct {
	State         State
	Before, After Storage
	Usage         *Usage // nil if the server is down or loading
	Restarts      bool
	Program       replication.Version // that runs after a restart
}

// Risks says how the update could lose data. group has all installed servers, including this one.
//
// Rule: M-63.
func (c DataChange) Risks(group []DataChange) (risks []string) {
	usage := groupUsage(group)
	switch {
	case !c.lowersMemory(usage):
	case usage == nil:
		risks = append(risks, fmt.Sprintf("maxmemory falls to %s, and no running server can show that the data fits", mebibytes(c.After.MaxMemory)))
	case c.After.MaxMemory < usage.UsedBytes:
		risks = append(risks, fmt.Sprintf("maxmemory falls to %s, but %s are in use, so the master would evict keys or reject writes",
			mebibytes(c.After.MaxMemory), mebibytes(usage.UsedBytes)))
	}
	if usage != nil && c.After.Databases < usage.Databases {
		risks = append(risks, fmt.Sprintf("databases falls to %d, but database %d has keys", c.After.Databases, usage.Databases-1))
	}
	if usage != nil && c.Restarts && !c.Program.CanFollow(usage.Version) {
		risks = append(risks, fmt.Sprintf("the server would restart as %s, which may not load the data of %s; check server.env and the installed package", c.Program, usage.Version))
	}
	movesFiles := c.Before.Dir != c.After.Dir || c.Before.FileNames != c.After.FileNames
	if movesFiles && !c.hasOtherCopy(group) {
		risks = append(risks, fmt.Sprintf("dir or the name of a data file changes, and no other server is ready to supply the data; "+
			"stop this server and move its files from %s first", c.Before.Dir))
	}
	return risks
}

// lowersMemory ignores a limit that stays, because a full cache is often slightly above it.
func (c DataChange) lowersMemory(group *Usage) bool {
	isBelow := func(limit int64) bool { return limit == 0 || c.After.MaxMemory < limit }
	switch {
	case c.After.MaxMemory == 0:
		return false
	case c.After.MaxMemory == c.Before.MaxMemory && !c.Restarts:
		return false // a reload leaves the running value alone
	case group != nil && !isBelow(group.MaxMemory):
		return false // the master already has this limit, and this host is catching up
	case c.Usage != nil:
		return isBelow(c.Usage.MaxMemory)
	}
	return isBelow(c.Before.MaxMemory)
}

// groupUsage prefers the master's. Otherwise it takes the largest, because a new replica is empty.
func groupUsage(group []DataChange) (usage *Usage) {
	for _, c := range group {
		switch {
		case c.Usage == nil:
		case c.State.IsMaster:
			return c.Usage
		case usage == nil || c.Usage.UsedBytes > usage.UsedBytes:
			usage = c.Usage
		}
	}
	return usage
}

func (c DataChange) hasOtherCopy(group []DataChange) bool {
	for _, other := range group {
		if other.State.Host != c.State.Host && other.State.ServerReady {
			return true
		}
	}
	return false
}

// MemoryRisk compares the sum of maxmemory over a host's nodes with its memory, which is 0 if unknown.
// It returns "" if the sum fits or does not grow.
//
// Rule: M-104.
func MemoryRisk(before, after, total int64) string {
	if total == 0 || after <= total || after <= before {
		return ""
	}
	return fmt.Sprintf("maxmemory applies to each node, so this host's nodes could use %s, but it has %s", mebibytes(after), mebibytes(total))
}

func mebibytes(bytes int64) string { return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20)) }

// ForRollback returns the previous files f, with the server's new program if the previous one cannot
// load what that has written.
//
// Rule: M-65.
func (f Files) ForRollback(rejected Files, previous, running replication.Version) Files {
	if previous.CanFollow(running) {
		return f
	}
	files := maps.Clone(f)
	files["server.env"] = rejected["server.env"]
	manifest, _ := f.Manifest() // the check has read it
	if manifest.Digests != nil {
		manifest.Digests["server.env"] = Digest(files["server.env"])
		files[ManifestName] = manifest.encode()
	}
	return files
}
