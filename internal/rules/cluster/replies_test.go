package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// Rule: CL-11, CL-33.
func TestParseSettings(t *testing.T) {
	setting := func(name, value string) resp.Value { return resp.List(resp.Str(name), resp.Str(value)) }
	for name, test := range map[string]struct {
		reply   resp.Value
		timeout time.Duration
		partial bool
	}{
		"denied":        {resp.Value{Kind: resp.Error, Str: "NOPERM"}, time.Second, true},
		"timeout":       {setting("cluster-node-timeout", "500"), 500 * time.Millisecond, true},
		"huge timeout":  {setting("cluster-node-timeout", "9223372036854775807"), time.Hour, true},
		"negative":      {setting("cluster-node-timeout", "-1"), 0, true},
		"full coverage": {setting("cluster-require-full-coverage", "yes"), time.Second, false},
	} {
		timeout, partial := ParseSettings(test.reply, time.Second, time.Hour)
		require.Equal(t, test.timeout, timeout, name)
		require.Equal(t, test.partial, partial, name)
	}
}

// Rule: CL-37.
func TestParseBumpReply(t *testing.T) {
	for reply, want := range map[string]uint64{"BUMPED 12": 12, "STILL 7": 7, "BUMPED": 0, "ERR 12": 0} {
		epoch, ok := ParseBumpReply(reply)
		require.Equal(t, want, epoch, reply)
		require.Equal(t, want != 0, ok, reply)
	}
}
