package acl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-14.
func TestServerUser(t *testing.T) {
	for _, tc := range []struct {
		rules                  string
		canLogIn, unrestricted bool
	}{
		{"off resetpass", false, false},
		{"off nopass ~* +@all", false, true},
		{"on ~* +@all", false, true},
		{"ON >secret ALLKEYS ALLCOMMANDS", true, true},
		{"on #abc ~* +@all -flushdb", true, false},
		{"on nopass ~* -flushdb +@all", true, true},
		{"on nopass ~app:* +@all", true, false},
		{"on nopass ~* +@all db=0", true, false},
		{"on nopass ~* +@all resetkeys", true, false},
		{"on nopass ~* +@all reset", false, false},
		{"on nopass ~* (~a +@all -get) resetpass", false, false},
		{"on nopass (+get) ~* +@all", true, true},
	} {
		rules := strings.Fields(tc.rules)
		user := ReadServerUser(rules)
		require.Equal(t, tc.canLogIn, user.CanLogIn(), tc.rules)
		require.Equal(t, tc.unrestricted, user.Unrestricted(), tc.rules)
		require.True(t, ReadServerUser(append(rules, user.GrantAll()...)).Unrestricted(), tc.rules)
	}
}
