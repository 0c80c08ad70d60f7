package serverd

import (
	"context"
	"os"
	"path/filepath"
	"strconv"

	"gosentinel/internal/data/datafile"
)

// announceFinalOffset tells the Sentinels where a stopping server's replication stream ends, so that
// its stopping replicas can save at the same time. The server replies to nothing during its last
// save, but the header of the unfinished snapshot has the offset.
//
// Rule: M-28.
func (s *supervisor) announceFinalOffset(running context.Context, pid string) {
	// A background save has the ID of another process.
	unfinished := filepath.Join(filepath.Dir(s.data.files.snapshot), "temp-"+pid+".rdb")
	for period := fastPoll; pause(running, period); {
		file, err := os.Open(unfinished)
		if err != nil {
			continue
		}
		offset, err := datafile.ReplicationOffset(file)
		_ = file.Close()
		if err != nil {
			continue // the header may still be in the server's buffer
		}
		s.finalOffset = strconv.FormatInt(offset, 10)
		s.register(running)
		period = slowPoll
	}
}
