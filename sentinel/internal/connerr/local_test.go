package connerr

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: B-310.
func TestLocalErrorsAreLoggedOnceAMinute(t *testing.T) {
	var errs LocalErrors
	for _, tc := range []struct {
		at   time.Duration
		want bool
	}{{0, true}, {time.Minute - 1, false}, {time.Minute, true}, {time.Minute + 1, false}} {
		require.Equal(t, tc.want, errs.ShouldLog(tc.at), tc.at)
	}
}
