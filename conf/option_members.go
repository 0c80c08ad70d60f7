package conf

import (
	"time"

	"gosentinel/internal/wire/syntax"
)

const failbackHoldOption = ownOption + "failback-hold"

// period is a time from a second to maxWait, or 0 for the default.
func period(a at[time.Duration], byDefault time.Duration) field {
	return quantity[time.Duration]{number[time.Duration]{at: a, unit: time.Millisecond}, func(s string) (time.Duration, error) {
		d, err := syntax.Duration(s, time.Millisecond)
		if err == nil && d == 0 {
			return byDefault, nil
		}
		return syntax.Millis(s, time.Second, maxWait)
	}}
}

// HasConflict reports whether some of the options exclude each other.
//
// Rule: E-71.
func (o *Options) HasConflict() bool {
	return o.SyncReplicas > 0 && (o.ExpectedSentinels > 0 || o.ExpectedReplicas > 0)
}

// Conflict says which of the options exclude each other, or returns "".
//
// Rule: E-71.
func (o *Options) Conflict() string {
	if o.HasConflict() {
		return "expected-sentinels and expected-replicas cannot be combined with sync-replicas, because a synchronous group keeps its own membership"
	}
	return ""
}

func (r *reviewer) forgetAfter() {
	for _, s := range r.subjects() {
		if s.ForgetAfter != defaults.ForgetAfter && s.ExpectedSentinels == 0 && s.ExpectedReplicas == 0 {
			at, value := r.option(s, ownOption+"forget-after")
			r.warn(at, value, codeNoEffect, "set expected-sentinels or expected-replicas", "forget-after has no effect without a count")
		}
	}
}
