package bestcopy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"gosentinel/replication"
)

// Rule: D-12, E-81.
func TestSeed(t *testing.T) {
	type story struct {
		Seed
		source   replication.Info
		isListed bool
	}
	ownReplicas := []replication.Reported{{Host: "10.0.0.3", Port: 6379}}
	for _, tc := range []struct {
		name              string
		change            func(s *story)
		replaced, foreign bool
	}{
		{"a failover", func(*story) {}, true, false},
		{"hellos may still arrive", func(s *story) { s.Listened-- }, false, false},
		{"the link is down", func(s *story) { s.Info.LinkUp = false }, false, false},
		{"a chain or a loop", func(s *story) { s.source.Role = replication.Replica }, false, false},
		{"the source does not list it", func(s *story) { s.isListed = false }, false, false},
		{"the source has other data", func(s *story) { s.source.ReplID = "other" }, false, false},
		{"the source was never promoted", func(s *story) { s.source.ReplID2 = replication.NoReplID }, false, false},
		{"the source reports no second ID", func(s *story) { s.source.ReplID2 = "" }, false, false},
		{"one Sentinel disagrees", func(s *story) { s.Claimants = 1 }, false, false},
		{"another group has the address", func(s *story) { s.Claimants = 2 }, false, true},
		{"it has replicas of its own", func(s *story) { s.Info.Replicas = ownReplicas }, false, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			in := &replication.Info{Role: replication.Replica, LinkUp: true, ReplID: "new", ReplID2: replication.NoReplID}
			s := story{
				Seed:   Seed{Info: in, Listened: 4 * time.Second, HelloPeriod: 2 * time.Second},
				source: replication.Info{Role: replication.Master, ReplID: "new", ReplID2: "old"}, isListed: true,
			}
			tc.change(&s)
			assert.Equal(t, tc.replaced, s.IsReplacedBy(&s.source, s.isListed), "replaced")
			assert.Equal(t, tc.foreign, s.isForeign(), "foreign")
		})
	}
}
