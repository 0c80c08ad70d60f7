package hello

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: G-103.
func TestSwitchIsConfirmed(t *testing.T) {
	master := func(id, previous string, since int64) *replication.Info {
		return &replication.Info{Role: replication.Master, ReplID: id, ReplID2: previous, SecondOffset: since}
	}
	remaining := func(offset int64) []*replication.Info {
		return []*replication.Info{{Role: replication.Replica, ReplID: "b", Offset: offset}}
	}
	replaced, unknown := master("b", "a", 50), &replication.Info{}
	replaced.MasterOffset = 150
	promoted, restarted := master("c", "b", 101), master("x", "a", 500)
	for name, tc := range map[string]struct {
		Switch
		want bool
	}{
		"promoted":                             {Switch{Announced: promoted, Replaced: replaced, Remaining: remaining(100)}, true},
		"a replica is ahead":                   {Switch{Announced: promoted, Replaced: replaced, Remaining: remaining(101)}, false},
		"not promoted yet":                     {Switch{Announced: remaining(100)[0], Replaced: unknown}, false},
		"former master":                        {Switch{Announced: master("a", "", 0), Replaced: replaced}, false},
		"restarted former master":              {Switch{Announced: restarted, Replaced: replaced}, false},
		"a master from two failovers ago":      {Switch{Announced: master("x", "z", 20), Replaced: replaced}, false},
		"it has restarted without an ID":       {Switch{Announced: master("x", replication.NoReplID, -1), Replaced: replaced}, false},
		"a new Sentinel sees a better replica": {Switch{Announced: restarted, Replaced: unknown, Remaining: remaining(10)}, false},
		"two missed failovers":                 {Switch{Announced: master("d", "c", 200), Replaced: replaced}, true},
		"the Sentinel was down":                {Switch{Announced: promoted, Replaced: unknown}, true},
		"the master has become its replica":    {Switch{Announced: restarted, Replaced: replaced, ReplacedFollows: true, Remaining: remaining(10)}, true},
	} {
		require.Equal(t, tc.want, tc.IsConfirmed(), name)
	}
}
