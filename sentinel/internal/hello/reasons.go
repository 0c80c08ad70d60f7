package hello

import (
	"cmp"
	"fmt"
	"strconv"
	"time"
)

// Reasons for rejecting a hello because of its signature. Each is a clause for a log line or a finding.
const (
	NotSigned        = "it is not signed"
	InvalidSignature = "its signature is invalid"
)

// SkewReason is the clause for a stamp that is too far from the receiver's clock. Both are in Unix milliseconds.
func SkewReason(stamp, now int64) string {
	return "its time differs from this Sentinel's clock by " + strconv.FormatInt(max(stamp-now, now-stamp)/1000, 10) + " s"
}

// Drop describes a hello that was rejected.
type Drop struct {
	RunID, Master string // RunID is "" unless the hello names a valid run ID and a monitored master
	Source        string // the server whose channel carried it; "" = a client published it directly
	Reason        string
	Count         uint64 // of all hellos that were dropped so far
}

// LogLine returns the warning for the log.
func (d Drop) LogLine() string {
	subject := "A hello"
	if d.RunID != "" {
		subject = "The hello of Sentinel " + d.RunID + " about " + d.Master
	}
	return fmt.Sprintf("%s from %s was dropped: %s (%d dropped so far)", subject, cmp.Or(d.Source, "a client"), d.Reason, d.Count)
}

// AcceptedAgain returns the log line for the end of the drops that Drop.LogLine has reported.
func AcceptedAgain(runID, master string, lasted time.Duration) string {
	return fmt.Sprintf("Hellos of Sentinel %s about %s are accepted again after %d s", runID, master, lasted/time.Second)
}
