package daemon

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: R-2.
func TestVersionLineFollowsTheProgramName(t *testing.T) {
	const redis, valkey = `^Redis server v=7\.2\.4 .* gosentinel=`, `^Valkey server v=9\.1\.0 .* gosentinel=`
	for _, tc := range []struct{ program, product, want string }{
		{"gosentinel", "", redis},
		{"/opt/valkey-sentinel/redis-sentinel", "", redis},
		{"/usr/bin/valkey-sentinel", "", valkey},
		{"valkey-server", "", valkey},
		{"gosentinel", "valkey", valkey},
	} {
		t.Setenv(productEnv, tc.product)
		require.Regexp(t, tc.want, versionLine(tc.program), "%+v", tc)
	}
}
