package conf

import (
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func recordOfEpoch(epoch int) string {
	return strconv.Itoa(epoch) + " 1 history ,0 10.0.0.2,10.0.0.2,6379,b 10.0.0.1,10.0.0.1,6379,a"
}

func recordLine(epoch int) string { return `#gosentinel sync-record m "` + recordOfEpoch(epoch) + `"` }

// Rule: SY-2.
func TestSyncRecordIsLearnedState(t *testing.T) {
	d := deploy(t, monitorM, "#gosentinel sync-replicas m 1")
	d.failOver()
	d.master().SyncRecord = recordOfEpoch(3)
	saved := d.save()
	require.Contains(t, saved, recordLine(3)+"\n")
	require.NotContains(t, saved, "sync-replicas")
	require.NotContains(t, saved, syncRecordOption, "it has no digest line")

	d.restart()
	require.Equal(t, recordOfEpoch(3), d.master().SyncRecord)
	d.is(SyncReplicasOption, "1", SourceFile)
	require.False(t, slices.ContainsFunc(Describe(d.Values, d.State, ""), func(s Setting) bool { return s.Name == syncRecordOption }))
	_, ok := FindOption(syncRecordOption).Set(&d.master().Options, []string{recordOfEpoch(9)})
	require.False(t, ok)

	d.edit(monitorM).restart()
	require.Equal(t, recordOfEpoch(3), d.master().SyncRecord, "only an election turns the mode off")
	require.Zero(t, d.master().SyncReplicas)
}

// Rule: SY-2.
func TestNewerSyncRecordWins(t *testing.T) {
	for configured, want := range map[int]int{2: 3, 4: 4} {
		d := deploy(t, monitorM)
		d.failOver()
		d.master().SyncRecord = recordOfEpoch(3)
		d.save()
		d.edit(monitorM, recordLine(configured)).load()
		require.Equal(t, recordOfEpoch(want), d.master().SyncRecord)
	}
}

// Rule: SY-2, R-23.
func TestSyncRecordStaysWithItsGroup(t *testing.T) {
	for host, want := range map[string]string{"10.0.0.3": recordOfEpoch(3), "10.0.0.77": ""} {
		d := deploy(t, monitorM)
		d.failOver()
		d.master().SyncRecord = recordOfEpoch(3)
		d.save()
		d.edit("sentinel monitor m " + host + " 6379 2").load()
		require.Equal(t, want, d.master().SyncRecord, host)
	}
}

// Rule: SY-1, SY-2.
func TestInvalidSyncLines(t *testing.T) {
	for line, want := range map[string]string{
		"#gosentinel sync-replicas m 32":    "31",
		"#gosentinel sync-replicas m -1":    "31",
		`#gosentinel sync-record m "3 1 x"`: "invalid sync-record",
	} {
		_, err := Load(newMemHost(map[string]string{mainFile: lines(monitorM, line)}), Checks{}, Input{File: mainFile})
		require.ErrorContains(t, err, want, line)
	}
}

// Rule: SY-1.
func TestSyncReplicasOfClusterIsReported(t *testing.T) {
	d := deploy(t, "#gosentinel cluster c 10.0.0.1 7000 2", "#gosentinel sync-replicas c 1")
	require.Zero(t, d.State.Clusters[0].SyncReplicas)
	require.Contains(t, logText(d.Config), "sync-replicas")
}
