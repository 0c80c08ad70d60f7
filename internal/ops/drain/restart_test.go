package drain

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: O-125.
func TestRestartObstacle(t *testing.T) {
	good, lagging, backup := Peer{"a:1", true, true}, Peer{"b:1", false, true}, Peer{"c:1", true, false}
	for name, c := range map[string]struct {
		restart Restart
		want    string
	}{
		"the only replica":          {Restart{}, ""},
		"another replica is fine":   {Restart{Others: []Peer{lagging, good}}, ""},
		"the other replica syncs":   {Restart{Others: []Peer{lagging, backup}}, "no other replica is in sync, so the master would have the only copy"},
		"a failover":                {Restart{Trouble: "busy", Others: []Peer{good}}, "busy"},
		"k members remain":          {Restart{SyncReplicas: 1, Others: []Peer{good}}, ""},
		"a backup is not a member":  {Restart{SyncReplicas: 1, Others: []Peer{backup}}, "writes need 1 member replica, and 0 would remain"},
		"a member has yet to leave": {Restart{SyncReplicas: 1, Others: []Peer{good, lagging}}, "member b:1 is not in sync"},
	} {
		require.Equal(t, c.want, c.restart.Obstacle(), name)
	}
}
