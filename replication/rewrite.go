package replication

import "strings"

// HasRewrittenAOF reports whether a server's INFO shows that this process has rewritten its append-only
// file. One that loads a snapshot and then enables that file has done so.
func HasRewrittenAOF(info string) bool {
	_, seconds, reported := strings.Cut(info, "\naof_last_rewrite_time_sec:")
	return reported && !strings.HasPrefix(seconds, "-1")
}
