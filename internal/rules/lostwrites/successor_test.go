package lostwrites

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: D-17.
func TestCompare(t *testing.T) {
	former, other := replication.Addr{Host: "10.0.0.1", IP: "10.0.0.1", Port: 1}, replication.Addr{Host: "10.0.0.2", IP: "10.0.0.2", Port: 1}
	for name, tc := range map[string]struct {
		addr                      replication.Addr
		startedAt                 time.Duration
		wasUnreachable, isRestart bool
		reaching                  int
	}{
		"promotion":         {other, time.Second, false, false, 3},
		"isolated master":   {other, time.Second, true, false, 1},
		"restarted replica": {other, time.Hour, false, true, 3},
		"same server":       {former, time.Second, false, true, 3},
	} {
		tracker := Tracker{Server: former, Switch: Switch{ServedUntil: time.Minute, WasUnreachable: tc.wasUnreachable}}
		got := tracker.Compare(Successor{
			Addr: tc.addr, Info: &replication.Info{Keys: 9}, First: replication.Process{Keys: 7}, StartedAt: tc.startedAt,
			HelloBytes: 100, HelloPeriod: time.Second, Voters: 3, Quorum: 2,
		}, 2*time.Hour)
		require.Equal(t, Hellos{Bytes: 125, Period: time.Second, Sentinels: 3, Reaching: tc.reaching}, got.Hellos, name)
		require.Equal(t, tc.isRestart, got.IsRestart, name)
		require.Equal(t, tc.addr == former, got.IsSameServer, name)
		require.EqualValues(t, 7, got.Keys, name)
	}
}
