package bestcopy

import "time"

// SeedClaims holds the latest hellos on a seed's channel that announce the master of another group. They are of
// different Sentinels, the newest first.
//
// Rule: D-12.
type SeedClaims [ForeignClaimants]seedClaim

type seedClaim struct {
	by string // run ID
	at time.Duration
}

// Record records such a hello of the Sentinel with this run ID.
func (c *SeedClaims) Record(runID string, now time.Duration) {
	if c[0].by != runID {
		c[1] = c[0]
	}
	c[0] = seedClaim{runID, now}
}

// CountSince returns how many Sentinels have sent one after the given time.
func (c *SeedClaims) CountSince(since time.Duration) (n int) {
	for _, claim := range c {
		if claim.by != "" && claim.at > since {
			n++
		}
	}
	return n
}
