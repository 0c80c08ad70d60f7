package replication

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseModuleFailures(t *testing.T) {
	const info = "# Commandstats\r\n" +
		"cmdstat_BF.ADD:calls=9,usec=3,usec_per_call=0.33,rejected_calls=4,failed_calls=2\r\n" +
		"cmdstat_json.set:calls=9,usec=3,usec_per_call=0.33,rejected_calls=0,failed_calls=3,slowlog_count=1\r\n" +
		"cmdstat_bf.exists:calls=9,usec=3,usec_per_call=0.33,rejected_calls=1,failed_calls=0\r\n" +
		"cmdstat_select:calls=1,usec=3,usec_per_call=3.00,rejected_calls=0,failed_calls=1\r\n"
	require.Equal(t, ModuleFailures{"bf.add": 2, "json.set": 3}, ParseModuleFailures(info))

	var many strings.Builder
	for k := range maxModuleCommands + 1 {
		fmt.Fprintf(&many, "cmdstat_m.c%d:calls=1,failed_calls=1\r\n", k)
	}
	require.Len(t, ParseModuleFailures(many.String()), maxModuleCommands)
}

func TestExtraErrors(t *testing.T) {
	const info = "total_error_replies:20\r\n# Commandstats\r\n" +
		"cmdstat_BF.MADD:calls=9,rejected_calls=1,failed_calls=2\r\n" +
		"cmdstat_incr:calls=9,rejected_calls=0,failed_calls=4,slowlog_count=1\r\n" +
		"cmdstat_evalsha:calls=9,rejected_calls=1,failed_calls=3\r\n" +
		"cmdstat_fcall:calls=9,rejected_calls=0,failed_calls=1\r\n" +
		"errorstat_ERR:count=20\r\n"
	require.EqualValues(t, 12, ExtraErrors(info))
	require.EqualValues(t, 14, ErrorsOfCalls(2, 12))
	require.EqualValues(t, 2, ErrorsOfCalls(2, -1))
	require.Zero(t, ErrorsOfCalls(0, 12))
}

func TestInfoWithCommandStats(t *testing.T) {
	require.Equal(t, []string{"all"}, InfoWithCommandStats(Version{Major: 6, Minor: 2}), "Redis 6.2 rejects two sections")
	require.Equal(t, []string{"default", "commandstats"}, InfoWithCommandStats(Version{Major: 7}))
}
