package cluster

import "slices"

// HelloSource is a node on which a Sentinel could subscribe to hellos.
type HelloSource struct {
	IP           string
	IsDown       bool
	IsSubscribed bool // it has a working subscription
}

// ChooseHelloSources returns the indexes of at most two nodes that are up, on different hosts if possible. It prefers
// working subscriptions, which avoids reconnects.
//
// Rule: CL-8.
func ChooseHelloSources(nodes []HelloSource) (chosen []int) {
	for _, allowSameHost := range []bool{false, true} {
		for _, needsSubscription := range []bool{true, false} {
			for k, n := range nodes {
				if len(chosen) == 2 {
					return chosen
				}
				if n.IsDown || needsSubscription && !n.IsSubscribed || slices.Contains(chosen, k) {
					continue
				}
				if len(chosen) == 0 || allowSameHost || nodes[chosen[0]].IP != n.IP {
					chosen = append(chosen, k)
				}
			}
		}
	}
	return chosen
}
