package dispute

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"gosentinel/replication"
)

// Rule: E-80.
func TestSettle(t *testing.T) {
	const electedAt = 10
	master := func(host string, votes int, offset int64) Claim {
		return Claim{votes, replication.Addr{Host: host}, &replication.Info{Role: replication.Master, MasterOffset: offset}, electedAt + 1}
	}
	replica := func(host string, votes int, offset int64) Claim {
		return Claim{votes, replication.Addr{Host: host}, &replication.Info{Role: replication.Replica, Offset: offset}, electedAt + 1}
	}
	outdated := master("z", 2, 0)
	outdated.InfoAt = electedAt
	for _, tc := range []struct {
		name    string
		claims  []Claim
		want    string
		awaited bool
	}{
		{"a master beats more votes", []Claim{replica("a", 2, 9), master("b", 0, 0)}, "b", false},
		{"votes beat the offset", []Claim{master("a", 1, 9), master("b", 2, 0)}, "b", false},
		{"the offset beats the address", []Claim{master("a", 1, 0), master("b", 1, 9)}, "b", false},
		{"the smaller address", []Claim{master("b", 1, 0), master("a", 1, 0), master("c", 1, 0)}, "a", false},
		{"only replicas", []Claim{replica("a", 1, 0), replica("b", 1, 9), {}}, "b", false},
		{"a replica without votes", []Claim{replica("a", 0, 0)}, "", false},
		{"an unreachable server may be the master", []Claim{replica("a", 2, 0), {Votes: 1}}, "", false},
		{"outdated INFO", []Claim{outdated, master("a", 1, 0)}, "a", true},
	} {
		best, awaited := Settle(tc.claims, electedAt)
		got := ""
		if best != nil {
			got = best.Addr.Host
		}
		assert.Equal(t, tc.want, got, tc.name)
		assert.Equal(t, tc.awaited, awaited, tc.name)
	}
}
