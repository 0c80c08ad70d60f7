package diagnosis

import (
	"cmp"
	"slices"
)

// Redundancy lists the hosts of a group's working members, once for each member.
type Redundancy struct {
	Voters, Servers []string
	// NeededVoters and NeededServers are how many must remain for a failover and for writes.
	NeededVoters, NeededServers int
}

// SpareHosts is how many hosts can fail, one after another, while the group still recovers automatically.
//
// Rule: O-145.
func (r Redundancy) SpareHosts() int {
	return min(spare(r.Voters, r.NeededVoters), spare(r.Servers, r.NeededServers))
}

// spare assumes the worst order: the hosts with the most members fail first.
func spare(members []string, needed int) (hosts int) {
	sorted := slices.Sorted(slices.Values(members))
	var sizes []int
	for k, host := range sorted {
		if k == 0 || host != sorted[k-1] {
			sizes = append(sizes, 0)
		}
		sizes[len(sizes)-1]++
	}
	slices.SortFunc(sizes, func(a, b int) int { return cmp.Compare(b, a) })
	left := len(members)
	for _, size := range sizes {
		left -= size
		if left < needed {
			break
		}
		hosts++
	}
	return hosts
}
