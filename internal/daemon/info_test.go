package daemon

import (
	"bytes"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: C-40, C-42, C-44, R-2.
func TestInformationOptions(t *testing.T) {
	for _, tc := range []struct {
		name           string
		args           []string
		status         int
		stdout, stderr string // patterns
	}{
		{"-v", []string{"-v"}, 0, `^Redis server v=7\.2\.4 sha=00000000:0 malloc=go bits=64 build=[0-9a-f]+ gosentinel=` + regexp.QuoteMeta(Version) + `\n$`, `^$`},
		{"--version, more is ignored", []string{"--version", "x"}, 0, `^Redis server v=7\.2\.4 `, `^$`},
		{"--test-memory alone", []string{"--test-memory"}, 1, `^$`, `^Please specify the amount of memory to test in megabytes\.\nExample: \./redis-server --test-memory 4096\n\n$`},
		{"--test-memory and too much", []string{"--test-memory", "1", "2"}, 1, `^$`, `^Please specify the amount`},
		{"--test-memory and no number", []string{"--test-memory", "abc"}, 1, `^$`, `^Please specify the amount`},
		{"--test-memory 1", []string{"--test-memory", "1"}, 0, `Your memory passed this test\.\n$`, `^$`},
		{"--test-memory more than there can be", []string{"--test-memory", "4000000000"}, 1, `^$`, `^Unable to allocate 4000000000 megabytes: Cannot allocate memory\n$`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var out, errs bytes.Buffer
			status, ok := informed("redis-sentinel", tc.args, &out, &errs)
			require.True(t, ok)
			require.Equal(t, tc.status, status)
			require.Regexp(t, tc.stdout, out.String())
			require.Regexp(t, tc.stderr, errs.String())
		})
	}
	for _, args := range [][]string{{}, {"s.conf", "-v"}, {"--port", "1"}, {"--VERSION"}, {"-V"}} {
		_, ok := informed("redis-sentinel", args, nil, nil)
		require.Falsef(t, ok, "%q", args)
	}
}
