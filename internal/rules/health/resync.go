package health

import (
	"fmt"
	"strings"
	"time"

	"gosentinel/replication"
)

const (
	// loopSyncs is the number of full syncs in a row that shows a loop. Two can have separate causes,
	// such as a restart and then a failover.
	loopSyncs = 3
	// loopRestarts excludes the single restart that began a loop or was meant to end it.
	loopRestarts = 2
	// stableLink is how long a link must last to end a loop. An output buffer that filled during a full
	// sync can still overflow shortly after it.
	stableLink = 10 * time.Second
)

// Resyncs counts the full syncs that a master has begun since one replica last had a stable link.
// INFO has only the master's total, so a sync counts for each replica that lacks such a link.
//
// Rule: SY-22.
type Resyncs struct {
	masterRunID    string
	total, dropped int64 // the master's counters at the previous INFO
	attempts       int
	overflowed     bool
	replicaRunID   string
	restarts       int
	unlinkedAt     time.Duration
}

// Observe takes the master's INFO. linked says that the replica is receiving the master's stream.
func (r *Resyncs) Observe(masterRunID, masterInfo string, linked bool, now time.Duration) {
	if !linked {
		r.unlinkedAt = now
	}
	if linked && now >= r.unlinkedAt+stableLink {
		*r = Resyncs{}
		return
	}
	total, dropped := number(masterInfo, "sync_full"), number(masterInfo, "client_output_buffer_limit_disconnections")
	if masterRunID != r.masterRunID {
		*r = Resyncs{masterRunID: masterRunID, unlinkedAt: r.unlinkedAt, total: total, dropped: dropped}
	}
	if total > r.total && !linked {
		r.attempts++
	}
	r.overflowed = r.overflowed || dropped > r.dropped
	r.total, r.dropped = total, dropped
}

// ObserveReplica takes the run ID of a replica that responds.
func (r *Resyncs) ObserveReplica(runID string) {
	if runID == "" {
		return
	}
	if r.replicaRunID != "" && runID != r.replicaRunID {
		r.restarts++
	}
	r.replicaRunID = runID
}

// IsLoop reports whether the replica keeps taking full syncs.
func (r *Resyncs) IsLoop() bool { return r.attempts >= loopSyncs }

// Problem returns "" unless the replica keeps taking full syncs. cause completes a sentence about it, and
// lists the evidence that the two servers' INFO has. howToChange follows a step that changes a setting.
func (r *Resyncs) Problem(replicaInfo, masterInfo, howToChange string) (cause, step string) {
	if !r.IsLoop() {
		return "", ""
	}
	causes := []string{fmt.Sprintf("has begun at least %d full syncs without staying in sync", r.attempts)}
	var steps []string
	add := func(cause, step string) { causes, steps = append(causes, cause), append(steps, step) }

	// This is no proof: some releases share a snapshot format, and Valkey 9.1 can send an older one.
	if own, master := versionOf(replicaInfo), versionOf(masterInfo); !own.CanFollow(master) {
		add(fmt.Sprintf("it runs %s, which may be unable to load a snapshot of its master's %s", own, master),
			fmt.Sprintf("Run %s or later on the replica", master))
	}
	if failedFile(replicaInfo) != "" {
		add("it cannot write its files", "Check the replica's disk space")
	}
	if field(masterInfo, "rdb_last_bgsave_status") == "err" {
		add("its master's last snapshot failed", "Read the master's log, which says whether the disk or the fork failed")
	}
	data, memory := number(masterInfo, "used_memory_dataset"), number(replicaInfo, "total_system_memory")
	if memory > 0 && data > memory {
		add(fmt.Sprintf("its host has %d MiB of memory for %d MiB of data", memory>>20, data>>20), "Add memory to the replica's host")
	}
	if r.restarts >= loopRestarts {
		add(fmt.Sprintf("it has restarted %d times", r.restarts), "Check the replica's log for a crash, and its host or pod for an out-of-memory kill")
	}
	// The counter includes the master's other clients. Redis 7.0 lacks it.
	if r.overflowed {
		add("the master has had output buffer overflows", "Raise client-output-buffer-limit for replicas on every server")
		if howToChange != "" {
			steps = append(steps, howToChange)
		}
	}
	if steps == nil {
		return causes[0], "Read the logs of the replica and its master, which say why each sync fails"
	}
	return strings.Join(causes, "; "), strings.Join(steps, ". ")
}

func versionOf(info string) replication.Version {
	return replication.VersionOf(map[string]string{"redis_version": field(info, "redis_version"), "valkey_version": field(info, "valkey_version")})
}
