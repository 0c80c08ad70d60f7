package pacing

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// Rule: B-523, R-24.
func TestDepartures(t *testing.T) {
	for _, tc := range []struct {
		name                  string
		before                Departures
		stayed, timeout, want time.Duration
	}{
		{"the first", 0, 0, time.Second, time.Second},
		{"repeated", 2, 8 * time.Second, time.Second, 4 * time.Second},
		{"after a long stay", 2, 8*time.Second + 1, time.Second, time.Second},
		{"at the limit", maxDepartures, 0, time.Second, time.Second << 15},
		{"no overflow", maxDepartures, 0, 1 << 55, 1 << 56},
	} {
		d := tc.before
		d.Add(tc.stayed, tc.timeout)
		assert.Equal(t, tc.want, d.Wait(tc.timeout), tc.name)
	}
}
