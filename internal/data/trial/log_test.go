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
	require.Equal(t, "line 99997; line 99998; line 99999", log.Cause(nil))
}

func TestCauseIsNotHiddenByOtherWarnings(t *testing.T) {
	const noise = "1:M # a\n1:M # b\n1:M # c\n1:M # <lua> Unable to determine a value\n"
	for _, final := range []string{
		"==> rdb.c:1 'x' is not true", "Guru Meditation: x", "Redis 8.8.0 crashed by signal: 11",
		"Internal error in RDB reading offset 0", "Failed trying to load the MASTER synchronization DB from socket",
	} {
		var log Log
		fmt.Fprintf(&log, "%s1:M # cause\n1:M # %s\n%[1]s", noise, final)
		require.Equal(t, "c; cause; "+final, log.Cause(nil))
	}
}
