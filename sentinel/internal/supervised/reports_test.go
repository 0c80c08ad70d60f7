package supervised

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
)

func TestRevisionExpires(t *testing.T) {
	r := RevisionOf(map[string]string{membership.Revision: "3", membership.NewestRevision: "4"}, time.Second)
	require.Equal(t, [2]int64{3, 4}, [2]int64{r.Own, r.Relayed})
	for now, want := range map[time.Duration]bool{time.Second: true, revisionTTL: true, time.Second + revisionTTL: false} {
		require.Equal(t, want, r.IsCurrent(now), now)
	}
	require.False(t, RevisionOf(nil, 0).IsCurrent(0))
}

func TestInvalidSummariesHaveNoReach(t *testing.T) {
	require.Zero(t, JournalReach([]string{"", "invalid"}))
}
