package hello

import (
	"slices"
	"time"
)

// maxClaims bounds the Sentinels that Claims remembers.
const maxClaims = 8

// Claims records the Sentinels of other groups whose hellos show that they monitor one server.
//
// Rule: G-65.
type Claims []claim

type claim struct {
	runID string
	at    time.Duration // of that Sentinel's last hello
}

// Add records a hello. A full list drops the Sentinel that was added first.
func (c *Claims) Add(runID string, now time.Duration) {
	if k := slices.IndexFunc(*c, func(x claim) bool { return x.runID == runID }); k >= 0 {
		(*c)[k].at = now
		return
	}
	if len(*c) == maxClaims {
		*c = slices.Delete(*c, 0, 1)
	}
	*c = append(*c, claim{runID, now})
}

// ConfirmedAt returns the latest time since which two Sentinels have claimed the server. One is not
// enough, because it may be a peer that has lost its state file, and with it its run ID.
func (c Claims) ConfirmedAt() (at time.Duration, ok bool) {
	if len(c) < 2 {
		return 0, false
	}
	newest, second := max(c[0].at, c[1].at), min(c[0].at, c[1].at)
	for _, x := range c[2:] {
		newest, second = max(newest, x.at), max(second, min(newest, x.at))
	}
	return second, true
}
