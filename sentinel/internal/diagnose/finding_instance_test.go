package diagnose

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: B-903.
func TestInstanceOfAFinding(t *testing.T) {
	master := Subject{Role: RoleMaster, Master: "mm", Name: "mm", Host: "m", Port: 1}
	for _, tc := range []struct {
		f    Finding
		want string
	}{
		{Finding{}, ""},
		{Finding{Subject: master}, ""},
		{Finding{Subject: Subject{Role: RoleReplica, Name: "r:2", Host: "r", Port: 2}}, "slave r:2 r 2 @ mm m 1"},
		{Finding{Subject: Subject{Role: RolePeer, Name: "id", Host: "p", Port: 3}}, "sentinel id p 3 @ mm m 1"},
		{Finding{Subject: Subject{Role: RolePeer}, ProxyHost: "::1", ProxyPort: 4}, "proxy [::1]:4 ::1 4"},
	} {
		require.Equal(t, tc.want, tc.f.Instance(master))
	}
}
