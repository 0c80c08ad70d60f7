package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// observeDisk polls a server once per second and letter. With ".", the file has grown and is synced.
// With "w" it has grown and an fsync is pending, with "p" that is still pending, and with "D" the
// server has counted a delay. "Z" is CONFIG RESETSTAT, and "-" appendonly no.
func observeDisk(role, seconds string) (f Fsyncs, now time.Duration) {
	delays, size := 7, 100
	for _, event := range seconds {
		enabled, pending := 1, 0
		if strings.ContainsRune("wpD", event) {
			pending = 1
		}
		if event != 'p' {
			size++
		}
		switch event {
		case 'D':
			delays++
		case 'Z':
			delays = 0
		case '-':
			enabled = 0
		}
		now += time.Second
		f.Observe(fmt.Sprintf("\nrole:%s\r\naof_enabled:%d\r\naof_current_size:%d\r\naof_pending_bio_fsync:%d\r\naof_delayed_fsync:%d\r\n",
			role, enabled, size, pending, delays), now)
	}
	return f, now
}

// hungDisk is what Redis 7.0 and Valkey 9.1 report on XFS under steady writes.
const hungDisk = ".wDpDpDpD"

// Rule: SY-24.
func TestFsyncs(t *testing.T) {
	for name, tc := range map[string]struct {
		seconds                      string
		stalled, persistent, healthy bool
	}{
		"delays before the first INFO": {seconds: "...", healthy: true},
		"a busy disk":                  {seconds: "wwpwwpwwpwwp", healthy: true},
		"statistics are reset":         {seconds: "..Z.", healthy: true},
		"one delay":                    {seconds: ".wDp"},
		"occasional delays":            {seconds: ".wD....wD....wD"},
		"a short stall":                {seconds: ".wDpDpDp", stalled: true},
		"a hung disk":                  {seconds: hungDisk, stalled: true, persistent: true},
		"a hung disk with few writes":  {seconds: ".wpppppppp", stalled: true, persistent: true},
		"every fsync is slow":          {seconds: ".wpDwpDwpD", stalled: true, persistent: true},
		"the disk has just resumed":    {seconds: hungDisk + "w", stalled: true},
		"the stall is over":            {seconds: hungDisk + "...."},
		"no append-only file":          {seconds: "..-"},
	} {
		f, now := observeDisk("slave", tc.seconds)
		require.Equal(t, []bool{tc.stalled, tc.persistent, tc.healthy}, []bool{f.Stalled(), f.Persistent(), f.Healthy(now)}, name)
	}
}

// Rule: SY-24.
func TestStalledMasterRecoversLaterThanReplica(t *testing.T) {
	replica, now := observeDisk("slave", hungDisk+"....")
	require.True(t, replica.Healthy(now+15*time.Second))
	master, now := observeDisk("master", hungDisk)
	master.Observe("\nrole:slave\r\naof_enabled:1\r\n", now)
	require.False(t, master.Healthy(now+9*time.Minute))
	require.True(t, master.Healthy(now+10*time.Minute))
}
