package serverd

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"gosentinel/internal/data/datafile"
	"gosentinel/internal/rules/membership"
)

// maxOutageSave bounds the final save of a cluster node while its shard is down. The snapshot only avoids a
// full sync, which stops no client, and a plain node exits immediately. A master and its replica can save
// in turn, so the outage grows by up to twice this time.
const maxOutageSave = time.Second

// followFinalSave tells the Sentinels where a stopping server's replication stream ends, so that
// its stopping replicas can save at the same time. The server replies to nothing during its last
// save, but the header of the unfinished snapshot has the offset.
//
// It returns true if the server must be killed, because the save prolongs an outage.
//
// Rule: M-28.
func (s *supervisor) followFinalSave(running context.Context, pid string) (mustAbandon bool) {
	// A background save has the ID of another process.
	unfinished := filepath.Join(filepath.Dir(s.data.files.snapshot), "temp-"+pid+".rdb")
	var beganAt, reportedAt time.Time
	for pause(running, fastPoll) {
		file, err := os.Open(unfinished)
		if err != nil {
			continue
		}
		// The server has flushed its append-only file before it has created this one.
		beganAt = cmp.Or(beganAt, time.Now())
		isOverdue := s.isSaveOptional.Load() && time.Since(beganAt) >= maxOutageSave
		offset, err := datafile.ReplicationOffset(file)
		_ = file.Close()
		// The header may still be in the server's buffer.
		if err == nil {
			s.finalOffset = strconv.FormatInt(offset, 10)
		}
		isReportDue := err == nil && time.Since(reportedAt) >= slowPoll
		if !isReportDue && !isOverdue {
			continue
		}
		reportedAt = time.Now()
		reports := s.register(running)
		if isOverdue && !membership.AnyReports(reports, membership.Spare) {
			return true
		}
	}
	return false
}
