package lostwrites

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

func TestTrackerUsesOnlyTheFormerMastersOwnData(t *testing.T) {
	former, other := replication.Addr{Host: "a", Port: 1}, replication.Addr{Host: "a", Port: 2}
	tracker := Tracker{Server: former}
	tracker.StartTakeover(Takeover{Former: Stream{RunID: "old", ReplID: "id"}})
	restarted := replication.Info{RunID: "new", Role: replication.Master}
	for _, step := range []struct {
		name string
		addr replication.Addr
		info replication.Info
		want bool
	}{
		{"the same process", former, replication.Info{RunID: "old", ReplID: "id"}, true},
		{"another server", other, restarted, false},
		{"restarted as a master", former, restarted, true},
		{"replicating", former, replication.Info{RunID: "new", Role: replication.Replica, LinkUp: true}, false},
		{"a master after it has replicated", former, restarted, false},
	} {
		require.Equal(t, step.want, tracker.ObserveOther(step.addr, &step.info, "", 0), step.name)
	}
}
