package hello

import "strconv"

// Reasons for rejecting a hello because of its signature. Each is a clause for a log line or a finding.
const (
	NotSigned        = "it is not signed"
	InvalidSignature = "its signature is invalid"
)

// SkewReason is the clause for a stamp that is too far from the receiver's clock. Both are in Unix milliseconds.
func SkewReason(stamp, now int64) string {
	return "its time differs from this Sentinel's clock by " + strconv.FormatInt(max(stamp-now, now-stamp)/1000, 10) + " s"
}
