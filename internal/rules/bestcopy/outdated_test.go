package bestcopy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

func TestOutdatedReport(t *testing.T) {
	for _, tc := range []struct {
		candidate replication.Candidate
		want      bool
	}{
		{replication.Candidate{LinkDown: time.Minute}, false},
		{replication.Candidate{LinkDown: time.Minute + 1}, true},
		{replication.Candidate{Unsynced: true}, true},
	} {
		r := Report{Candidate: tc.candidate}
		require.Equal(t, tc.want, r.IsOutdated(replication.Limits{MaxLinkDown: time.Minute}), "%+v", tc.candidate)
	}
}
