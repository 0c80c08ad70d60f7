package identity

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
)

func TestReadOnlyPeriod(t *testing.T) {
	const now, period = time.Minute, 2 * time.Second
	for name, c := range map[string]struct {
		isUnknownMaster, heedsClaims bool
		claimants                    []string
		until                        time.Duration
		isClaimed                    bool
	}{
		"no evidence":        {until: quorum.DistantPast},
		"an unknown master":  {isUnknownMaster: true, until: now + 2*period},
		"one claim":          {heedsClaims: true, claimants: []string{"a"}, until: quorum.DistantPast},
		"two claims":         {heedsClaims: true, claimants: []string{"a", "b"}, until: now + 3*period, isClaimed: true},
		"claims on a member": {claimants: []string{"a", "b"}, until: quorum.DistantPast},
		"the longer period":  {isUnknownMaster: true, heedsClaims: true, claimants: []string{"a", "b"}, until: now + 3*period, isClaimed: true},
	} {
		var e Evidence
		e.ObserveRole(c.isUnknownMaster, now)
		for _, runID := range c.claimants {
			e.Claims.Add(runID, now)
		}
		e.UpdateReadOnlyPeriod(c.heedsClaims, period)
		require.Equal(t, c.until, e.ReadOnlyUntil(), name)
		require.Equal(t, c.isClaimed, e.IsClaimed(now), name)
	}
}

func TestWaitStartsOncePerUnknownMaster(t *testing.T) {
	var e Evidence
	for k, step := range []struct{ isUnknownMaster, startsWait bool }{{true, true}, {true, false}, {false, false}, {true, true}} {
		require.Equal(t, step.startsWait, e.ObserveRole(step.isUnknownMaster, time.Duration(k)*time.Second), "step %d", k)
	}
}

func TestFormerMasterIsAMemberForAWhile(t *testing.T) {
	var unknown Evidence
	require.False(t, unknown.WasMasterRecently(time.Second))
	former := OfFormerMaster("a", time.Hour)
	require.True(t, former.WasMasterRecently(time.Hour+formerMasterGrace-1))
	require.False(t, former.WasMasterRecently(time.Hour+formerMasterGrace))
}
