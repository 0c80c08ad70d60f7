package peermsg

import (
	"cmp"
	"strings"
	"time"

	"gosentinel/internal/rules/failback"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/hello"
	"gosentinel/sentinel/internal/resptable"
)

// This file has the parts of a reply to SENTINEL MASTER that peers read.

// The fields that the reply has only with failback-after.
const (
	failbackHoldField     = "gosentinel-failback-hold"
	failbackAttemptsField = "gosentinel-failback-attempts"
	failbackHoldWordField = "gosentinel-failback-hold-state"
	failbackEpochField    = "gosentinel-failback-epoch"
	// FailbackTargetField is absent if the Sentinel sees no target.
	FailbackTargetField = "gosentinel-failback-target"
)

// UnknownTarget is the target of a Sentinel that cannot rank the master. It starts no failback, and blocks none.
const UnknownTarget = "unknown"

// Failback is a peer's failback state. Only its leader knows the cause of a switchover, so the Sentinels read that,
// the number of attempts and their targets from each other.
//
// Rule: G-99.
type Failback struct {
	ConfigEpoch quorum.Epoch
	Epoch       quorum.Epoch // of the latest failback
	Hold        failback.Hold
	Attempts    int
	Target      string // a run ID, UnknownTarget or ""
}

// WriteFailback adds a Sentinel's failback state, except for the target, to the current row. hold is the saved word.
func WriteFailback(t *resptable.Table, hold string, attempts int, epoch quorum.Epoch) {
	t.Epoch(failbackHoldField, quorum.Epoch(failback.ParseHold(hold).Epoch))
	t.Int(failbackAttemptsField, int64(attempts))
	t.Epoch(failbackEpochField, epoch)
	t.Str(failbackHoldWordField, hold)
}

// ParseFailback reads a reply to SENTINEL MASTER. A missing or invalid field has its zero value.
func ParseFailback(v resp.Value) Failback {
	fields := reply.FieldsOf(v.Unfold())
	f := Failback{
		Hold:     failback.ParseHold(cmp.Or(fields[failbackHoldWordField], fields[failbackHoldField])),
		Attempts: int(min(fields.Number(failbackAttemptsField), failback.MaxAttempts)),
		Target:   strings.Clone(fields[FailbackTargetField]),
	}
	f.ConfigEpoch, _ = hello.ParseEpoch(fields["config-epoch"])
	f.Epoch, _ = hello.ParseEpoch(fields[failbackEpochField])
	return f
}

// AppliesTo reports whether f describes the given configuration. A hold and the count of attempts apply to only one.
func (f *Failback) AppliesTo(configEpoch quorum.Epoch) bool {
	return f.ConfigEpoch == configEpoch && f.Hold.Epoch <= uint64(configEpoch)
}

// ErrorReplyAt reads from a reply to SENTINEL MASTER, received now, when the master has replied to the peer's PING with
// an error. ok is false unless that was its last reply, and the peer sees it as SDOWN.
//
// Rule: D-8.
func ErrorReplyAt(v resp.Value, now time.Duration) (at time.Duration, ok bool) {
	fields := reply.FieldsOf(v.Unfold())
	sinceReply, sinceValidReply := fields.Number("last-ping-reply"), fields.Number("last-ok-ping-reply")
	// A reply that is newer than the last valid one was an error.
	repliedWithError := sinceReply >= 0 && sinceReply < min(sinceValidReply, now.Milliseconds())
	if !repliedWithError || !fields.Has("s_down") {
		return 0, false
	}
	return now - time.Duration(sinceReply)*time.Millisecond, true
}
