package quorum_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
)

// Rule: E-10, E-14, E-16, P-28.
func TestSchedule(t *testing.T) {
	const now, later, slot, blocked = time.Hour, time.Hour + time.Minute, 20 * time.Millisecond, quorum.DistantFuture
	type facts = *quorum.Candidacy
	for name, tc := range map[string]struct {
		change        func(facts)
		hold          quorum.HoldName
		replace, keep time.Duration
	}{
		"first rank":       {func(facts) {}, "", now, now + slot},
		"rank and disk":    {func(c facts) { c.Rank, c.SlowDisk = 2, true }, "", now + 3*slot, now + 3*slot},
		"TILT":             {func(c facts) { c.Tilt = true }, quorum.HoldTilt, blocked, blocked},
		"busy peers":       {func(c facts) { c.PeersBusy = true }, quorum.HoldPeersBusy, blocked, blocked},
		"missing members":  {func(c facts) { c.Prospect = quorum.AwaitsMembers }, quorum.HoldMembers, blocked, blocked},
		"maintenance":      {func(c facts) { c.PolicyUntil = later }, quorum.HoldPolicy, later, now + slot},
		"vote lock":        {func(c facts) { c.LockedUntil = later }, quorum.HoldLock, later, later + slot},
		"withheld vote":    {func(c facts) { c.WithheldAt = now }, quorum.HoldWithheld, now + 250*time.Millisecond, now + 250*time.Millisecond + slot},
		"lost election":    {func(c facts) { c.PauseUntil = later }, quorum.HoldPause, later, later + slot},
		"failed attempt":   {func(c facts) { c.PauseUntil, c.PauseAfterFailure = later, true }, quorum.HoldPause, later, now + slot},
		"minority, first":  {func(c facts) { c.InMinority, c.LastAttempt = true, now }, "", now, now + slot},
		"minority, second": {func(c facts) { c.InMinority, c.LastAttempt, c.Attempts = true, now, 1 }, quorum.HoldMinority, later, now + slot},
		"minority, proxy":  {func(c facts) { c.InMinority, c.HasProxies = true, true }, quorum.HoldMinority, blocked, now + slot},
		"lease":            {func(c facts) { c.LeasedUntil = later }, quorum.HoldLeases, now, now + slot},
		"queued request":   {func(c facts) { c.LeasedUntil, c.VotesQueued = later, true }, quorum.HoldLeases, later, now + slot},
		"inaudible peer":   {func(c facts) { c.PeersAudible = blocked }, quorum.HoldPeerRequest, now + 5*time.Second, now + slot},
	} {
		c := quorum.Candidacy{
			Purpose: quorum.ReplaceMaster, Since: now, Voters: 3, Slot: slot,
			Timing: quorum.Timing{ElectionTimeout: 10 * time.Second, FailoverTimeout: 30 * time.Second},
		}
		tc.change(&c)
		s := c.Schedule()
		var active quorum.HoldName
		for _, hold := range s.Holds {
			if hold.Until > now {
				active += hold.Name
			}
		}
		require.Equal(t, tc.hold, active, name)
		require.Equal(t, tc.replace, s.Start, name)
		c.Purpose = quorum.KeepMaster
		require.Equal(t, tc.keep, c.Schedule().Start, name)
	}
}

// Rule: E-19.
func TestExpiredPauseIsLongOnlyForRedisSentinel(t *testing.T) {
	timing := quorum.Timing{FailoverTimeout: 3 * time.Minute}
	for earlier, want := range map[int]time.Duration{0: 2 * time.Second, 3: 16 * time.Second, 8: 6 * time.Minute, 1000: 6 * time.Minute} {
		require.Equal(t, want, timing.ExpiredPause(earlier, false))
		require.Equal(t, 6*time.Minute, timing.ExpiredPause(earlier, true))
	}
}
