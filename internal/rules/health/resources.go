package health

import (
	"fmt"
	"strings"
)

const (
	// fullMargin is how far below maxmemory a server counts as full. It covers the buffers of a few
	// clients, which a full server frees between their rejected writes.
	fullMargin = 256 << 10
	// highPercent leaves an operator time to act before writes fail.
	highPercent = 90
)

// Resources are what a server's INFO says about its memory, its files and its sync.
//
// Rule: M-53.
type Resources struct {
	// MemoryBytes is the memory that counts toward MaxMemoryBytes, which is 0 if there is no limit.
	MemoryBytes    int64 `json:"memory_bytes"`
	MaxMemoryBytes int64 `json:"maxmemory_bytes"`
	// Evicts says that the policy frees memory at the limit.
	Evicts      bool  `json:"evicts"`
	EvictedKeys int64 `json:"evicted_keys"`
	// CommandsPerSecond is the server's own average over the last few seconds.
	CommandsPerSecond int64 `json:"commands_per_second"`
	// LastBackup is the Unix time of its host's newest good daily backup. A supervisor reports it, not INFO.
	LastBackup int64 `json:"last_backup,omitempty"`
	// PersistenceError names the file that the server has failed to write.
	PersistenceError string `json:"persistence_error,omitempty"`
	// Progress describes a full sync or a load that is running.
	Progress      string `json:"progress,omitempty"`
	SyncedBytes   int64  `json:"sync_received_bytes,omitempty"`
	LoadedPercent int64  `json:"loaded_percent,omitempty"`
}

// ReadResources returns nil if the INFO has no memory section.
func ReadResources(info string) *Resources {
	used := number(info, "used_memory")
	if used == 0 {
		return nil
	}
	r := &Resources{
		MemoryBytes: max(used-number(info, "mem_not_counted_for_evict"), 0), MaxMemoryBytes: number(info, "maxmemory"),
		Evicts: evicts(info), EvictedKeys: number(info, "evicted_keys"), PersistenceError: failedFile(info),
		CommandsPerSecond: number(info, "instantaneous_ops_per_sec"),
	}
	switch {
	case field(info, "loading") == "1":
		r.LoadedPercent = LoadedPercent(info)
		r.Progress = fmt.Sprintf("has loaded %d%%", r.LoadedPercent)
	case field(info, "master_sync_in_progress") == "1":
		r.SyncedBytes = number(info, "master_sync_read_bytes")
		r.Progress = fmt.Sprintf("has received %d MiB of a full sync", r.SyncedBytes>>20)
	}
	return r
}

func evicts(info string) bool {
	policy := field(info, "maxmemory_policy")
	if strings.HasPrefix(policy, "volatile-") {
		return strings.Count(info, ",expires=") > strings.Count(info, ",expires=0,") // it evicts only keys that expire
	}
	return strings.HasPrefix(policy, "allkeys-")
}

// CannotSave reports whether a server's INFO shows that its last write of a data file has failed.
func CannotSave(info string) bool { return failedFile(info) != "" }

func failedFile(info string) string {
	if field(info, "rdb_last_bgsave_status") == "err" {
		return "snapshot"
	}
	if field(info, "aof_enabled") == "0" {
		return "" // the error stays in INFO after the file has been turned off
	}
	if field(info, "aof_last_write_status") == "err" || field(info, "aof_last_bgrewrite_status") == "err" {
		return "append-only file"
	}
	return ""
}

func (r *Resources) rejectsAtLimit() bool { return r.MaxMemoryBytes > 0 && !r.Evicts }

// IsFull reports whether the server, as a master, rejects writes for lack of memory.
func (r *Resources) IsFull() bool {
	return r.rejectsAtLimit() && r.MemoryBytes >= r.MaxMemoryBytes-fullMargin
}

// IsNearlyFull includes IsFull.
func (r *Resources) IsNearlyFull() bool {
	return r.IsFull() || (r.rejectsAtLimit() && r.MemoryBytes >= r.MaxMemoryBytes/100*highPercent)
}
