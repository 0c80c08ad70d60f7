package health

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: SY-22.
func TestSyncLoopReportsOnlyItsEvidence(t *testing.T) {
	const (
		redis62  = "\nredis_version:6.2.6\r\n"
		redis88  = "\nredis_version:8.8.0\r\n"
		valkey91 = "\nredis_version:7.2.4\r\nvalkey_version:9.1.0\r\n"
		failed   = "\nrdb_last_bgsave_status:err\r\n"
		data     = "\nused_memory_dataset:4194304\r\n"
		unknown  = "in sync. Read the logs of the replica and its master, which say why each sync fails$"
	)
	for name, tc := range map[string]struct {
		replica, master, want string
		restarts, overflows   int
	}{
		"no evidence":        {replica: redis88, master: redis88, want: unknown},
		"older replica":      {replica: redis62, master: redis88, want: "runs Redis 6.2, .* Redis 8.8. Run Redis 8.8 or later on the replica$"},
		"other product":      {replica: valkey91, master: redis88, want: "runs Valkey 9.1, .* Redis 8.8. Run Redis 8.8 or later on the replica$"},
		"newer replica":      {replica: valkey91, master: redis62, want: unknown},
		"master's snapshot":  {master: failed, want: "last snapshot failed. Read the master's log, .* fork failed$"},
		"replica's files":    {replica: failed, want: "its files. Check the replica's disk space$"},
		"small host":         {replica: "\ntotal_system_memory:2097152\r\n", master: data, want: "2 MiB of memory for 4 MiB of data"},
		"large host":         {replica: "\ntotal_system_memory:8388608\r\n", master: data, want: unknown},
		"unknown host":       {master: data, want: unknown},
		"one restart":        {restarts: 1, want: unknown},
		"restarts":           {restarts: 2, want: "restarted 2 times. .* out-of-memory kill$"},
		"overflow":           {overflows: 1, want: "overflows. Raise client-output-buffer-limit .* server. Edit it$"},
		"version and buffer": {replica: redis62, master: redis88, overflows: 1, want: "Redis 8.8; .* overflows. Run Redis 8.8 .* Raise"},
	} {
		var r Resyncs
		for k := range loopSyncs + 1 {
			r.Observe("master", fmt.Sprintf("\nsync_full:%d\r\nclient_output_buffer_limit_disconnections:%d\r\n", k, k*tc.overflows), false, time.Hour)
			r.ObserveReplica(fmt.Sprint("process", min(k, tc.restarts)))
		}
		cause, step := r.Problem(tc.replica, tc.master, "Edit it")
		require.Regexp(t, tc.want, cause+". "+step, name)
	}
}
