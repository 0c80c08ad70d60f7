package trial

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLogKeepsBothEnds(t *testing.T) {
	var log Log
	for line := range 100_000 {
		fmt.Fprintf(&log, "1:M # line %d\n", line)
	}
	require.Len(t, log.String(), 2*logEndBytes)
	require.Contains(t, log.String(), "line 99999\n")
	require.Equal(t, "line 0; line 1; line 2", log.Cause(nil))
}
