package syncrep

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: SY-8.
func TestServerWithTwoAddressesIsOneMember(t *testing.T) {
	r, servers := record(4, 1), group(10, 10, 10, 10)
	// Member 2 has restarted and joined as member 3, at the address that it announces.
	servers[2].Info, servers[0].Info.Replicas[1].Online = servers[3].Info, false
	next := r.Propose(1, servers, nil)
	require.Equal(t, []Member{member(0), member(1), member(3)}, next.Members)
	require.Equal(t, next, next.Propose(1, servers, nil))
}
