package names

import (
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/replication"
)

// CandidateNever is the value of the candidate setting for a replica that is never promoted.
const CandidateNever = "never"

// CandidateSetting returns the value that the candidate lines give the server at a, or "". If several lines match,
// "never" wins, then the line with the host by which the server is known, then the first.
//
// Rule: G-85.
func (c *Cache[U]) CandidateSetting(lines []conf.Pair, a replication.Addr) (word string) {
	for _, p := range lines {
		switch host, _ := CandidateHost(p); {
		case !c.IsCandidate(p, a):
		case p.Value == CandidateNever:
			return p.Value
		case word == "" || strings.EqualFold(host, a.Host):
			word = p.Value
		}
	}
	return word
}

// Zone returns the zone of the server at a: that of the longest matching zone-of line, or else the reported one.
//
// Rule: G-87.
func (c *Cache[U]) Zone(lines []conf.Pair, a replication.Addr, reported string) string {
	zone, longest := reported, -1
	for _, p := range lines {
		if bits := c.ZoneMatch(p.Key, a); bits > longest {
			zone, longest = p.Value, bits
		}
	}
	return zone
}

// ZoneRank is the index of zone in the value of prefer-zone; lower is better. Unlisted zones come last.
//
// Rule: G-85.
func ZoneRank(preferZone, zone string) int {
	all := strings.Split(preferZone, ",")
	if at := slices.Index(all, strings.ToLower(zone)); at >= 0 {
		return at
	}
	return len(all)
}
