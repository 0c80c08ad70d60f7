package cluster

import (
	"strconv"
	"strings"

	"gosentinel/conf"
	"gosentinel/replication"
)

// Naming has the settings from which the shards of a cluster get their names.
//
// Rule: CL-5.
type Naming struct {
	Cluster string
	// Labels are the cluster-shard lines, in order. The key is a node's host:port or *:port, and the value a label.
	Labels []conf.Pair
}

// Name returns `<cluster>/<label>` for a shard of the view. The label is that of the first line that matches one of the
// shard's nodes, or else its lowest slot.
func (naming Naming) Name(v *View, s *Shard) string {
	for _, p := range naming.Labels {
		for _, id := range append([]string{s.Owner}, s.Replicas...) {
			n := v.Node(id)
			if n.HasAddress(p.Key) || p.Key == "*:"+strconv.Itoa(n.Addr.Port) {
				return naming.Cluster + "/" + p.Value
			}
		}
	}
	return naming.Cluster + "/" + strconv.Itoa(s.Slots[0].First)
}

// Preferred returns the addresses of the preferred masters: the first node that is configured for each label.
//
// Rule: CL-51.
func (naming Naming) Preferred() (addresses []string) {
	seen := map[string]bool{}
	for _, p := range naming.Labels {
		if !seen[p.Value] {
			seen[p.Value] = true
			addresses = append(addresses, p.Key)
		}
	}
	return addresses
}

// HasAddress reports whether the configured host:port names n, by its IP or by the host name that it announces.
func (n *Node) HasAddress(where string) bool {
	return strings.EqualFold(where, replication.Join(n.Addr.IP, n.Addr.Port)) ||
		n.Name != "" && strings.EqualFold(where, replication.Join(n.Name, n.Addr.Port))
}
