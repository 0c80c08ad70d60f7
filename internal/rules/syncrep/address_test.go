package syncrep

import (
	"fmt"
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

// Rule: SY-11.
func TestColdStartAfterHostsExchangeTheirIPs(t *testing.T) {
	r, servers := record(3, 1), group(10, 10, 30)
	for k := range servers {
		r.Members[k].Addr.Host = fmt.Sprint("pod", k)
		servers[k].Addr = addr((k + 1) % 3)
		servers[k].Addr.Host = r.Members[k].Addr.Host
		servers[k].Info.RunID += "-restarted"
	}
	a := r.Assess(servers)
	for k, report := range a.Reports {
		require.Equal(t, k, report.Server)
		require.Equal(t, k, r.MemberAt(servers[k].Addr))
	}
	promoted := decide(r, servers, Request{}).Server
	require.Equal(t, 2, promoted)
}
