package replies

import (
	"time"

	"gosentinel/sentinel/internal/resptable"
	"gosentinel/sentinel/status"
)

// WriteFinding writes one row of SENTINEL FINDINGS. instance describes the finding's replica, peer or proxy, or is "".
//
// Rule: G-8.
func WriteFinding(t *resptable.Table, f status.Finding, instance string, since time.Duration) {
	t.StartRow()
	t.Str("code", f.Code)
	t.Str("level", f.Level)
	t.Str("master", f.Master)
	t.Str("instance", instance)
	t.Int("since-ms", since.Milliseconds())
	t.Str("text", f.Text)
	t.Str("server", f.Server)
	t.Str("step", f.Step)
	t.EndRow()
}
