package membership

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: M-29.
func TestRewriteNeedsRoomAndPausesAfterAFailure(t *testing.T) {
	const small, large, room = 100 * mebibyte, 900 * mebibyte, 126 * mebibyte
	for _, tc := range []struct {
		write FailedWrite
		want  bool
	}{
		{FailedWrite{Free: room, Memory: small, FileSize: large}, true},
		{FailedWrite{Free: room, Memory: large, FileSize: small}, true},
		{FailedWrite{Free: room - 1, Memory: small, FileSize: small}, false},
		{FailedWrite{Free: room, IsFailing: true}, false},
		{FailedWrite{Free: room, Attempts: 1, Idle: 5 * time.Second}, true},
		{FailedWrite{Free: room, Attempts: 2, Idle: 9 * time.Second}, false},
		{FailedWrite{Free: room, Attempts: 99, Idle: 20 * time.Minute}, false},
		{FailedWrite{Free: room, Attempts: 99, Idle: 22 * time.Minute}, true},
	} {
		require.Equal(t, tc.want, tc.write.ShouldRewrite(), "%+v", tc.write)
	}
}

// Rule: M-35.
func TestCompressionIsSkippedOnlyWhileClientsWait(t *testing.T) {
	reports := func(reliance Reliance) []Report {
		return []Report{{SentinelID: "a", Voters: 1, Reliance: reliance, Synchronous: true}}
	}
	for name, tc := range map[string]struct {
		saving Saving
		want   bool
	}{
		"all servers start":       {Saving{Reports: reports("")}, true},
		"no Sentinel has started": {Saving{}, true},
		"one server starts":       {Saving{Reports: reports(Spare)}, false},
		"a needed member starts":  {Saving{Reports: reports(Needed)}, false},
		"replica in sync":         {Saving{IsInSync: true}, false},
		"master without replicas": {Saving{IsMaster: true, Reports: reports("")}, true},
		"asynchronous master":     {Saving{IsMaster: true}, false},
		"all servers stop":        {Saving{IsStopping: true, IsInSync: true, Reports: reports(Needed)}, true},
		"one server stops":        {Saving{IsStopping: true, Reports: reports(Spare)}, false},
		"room for both files":     {Saving{Free: 200, Memory: 100}, true},
		"no room":                 {Saving{Free: 199, Memory: 100}, false},
		"failed attempt":          {Saving{HasFailed: true}, false},
	} {
		require.Equal(t, tc.want, tc.saving.SkipsCompression(), name)
	}
}
