package metrics

import (
	"cmp"
	"maps"
	"slices"

	dto "github.com/prometheus/client_model/go"

	"gosentinel/sentinel/status"
)

func newBackupFamily() *family {
	return newFamily("gosentinel_last_backup_timestamp_seconds",
		"Unix time of the newest good daily backup of any host of a group or cluster; 0 if there is none yet.", dto.MetricType_GAUGE, "name")
}

// addBackups gives a cluster one series, because each host's backup has all shards.
//
// Rule: M-46.
func addBackups(f *family, all []status.Overview) {
	newest := map[string]int64{}
	for i := range all {
		if o := &all[i]; o.LastBackup != nil {
			name := cmp.Or(o.Cluster, o.Name)
			newest[name] = max(newest[name], *o.LastBackup)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(newest)) {
		f.add(float64(newest[name]), name)
	}
}
