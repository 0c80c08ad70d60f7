package names

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: B-1128.
func TestSearch(t *testing.T) {
	var s Search
	s.Connected("own")
	for _, want := range []struct {
		ip      string
		timeout time.Duration
		more    bool
	}{{"own", QuickDial, true}, {"other", QuickDial, false}, {"own", time.Minute, true}, {"other", time.Minute, false}} {
		ip, timeout := s.Attempt("own", []string{"other"}, false, 0, time.Minute)
		require.Equal(t, want.ip, ip)
		require.Equal(t, want.timeout, timeout)
		require.Equal(t, want.more, s.Failed(1, false))
	}
	require.True(t, s.Recheck("own"))
	require.False(t, s.Recheck("own"))
}
