package census

import (
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/peermsg"
	"gosentinel/sentinel/internal/refusal"
)

// Peer is a known Sentinel and the Sentinels that it knows.
type Peer struct {
	RunID string
	// HasList says that the peer has sent, on its current connection, a list that includes this Sentinel.
	HasList bool
	// Listed is that list without this Sentinel.
	Listed []peermsg.Listed
}

// Take returns the number of Sentinels, including this one, and why discovery is still open, or nil if it
// is closed. Sentinels that only peers know are counted once every list is in and none of them is up.
//
// Rule: E-18.
func Take(peers []Peer, configuredQuorum int) (total int, whyOpen refusal.Reason) {
	known := len(peers) + 1
	switch {
	case known == 1:
		return 1, refusal.NoPeers
	case known > peermsg.MaxListed:
		return known, refusal.TooManyPeers
	}
	ids := make(map[string]bool, known)
	for _, p := range peers {
		if !p.HasList {
			return known, refusal.NoPeerList{Peer: shortID(p.RunID)}
		}
		ids[p.RunID] = true
	}
	for _, p := range peers {
		for _, listed := range p.Listed {
			// A Sentinel that is down may be the one that RESET was meant to remove, so it delays nothing.
			if !listed.IsDown && !ids[listed.RunID] {
				return known, refusal.UndiscoveredPeer{Peer: shortID(p.RunID), Reported: shortID(listed.RunID)}
			}
		}
	}
	// It may also be alive behind a partition, so the known Sentinels must be enough even if it votes.
	for _, p := range peers {
		for _, listed := range p.Listed {
			ids[listed.RunID] = true
		}
	}
	total = len(ids) + 1
	if known < quorum.Need(total, configuredQuorum) {
		return total, refusal.TooFewKnown{Known: known, Reported: total}
	}
	return total, nil
}

func shortID(runID string) string { return runID[:min(len(runID), 8)] }
