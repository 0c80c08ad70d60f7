package conf

import "strings"

// Cluster is a Redis Cluster that is watched: all of its shards, each as a master of
// the name `<cluster>/<label>`.
//
// Rule: CL-1, CL-2, CL-10.
type Cluster struct {
	Name    string     // see ValidClusterName
	Seeds   []Endpoint // at least one address at which to query its nodes; the first is from the `cluster` line
	Shards  []*Master  // what the core keeps of them; the file has no Options of theirs, since those of the cluster are
	Options            // of all its shards, and of the cluster itself
}

// Bounds of names, in bytes: that of a shard is one of a master.
const (
	maxLabel       = 64
	MaxClusterName = MaxMasterName - 1 - maxLabel
)

// ValidClusterName tells whether a cluster can have a name. Masters and clusters share
// one set of names, in which a cluster has all that begin with its own and a slash.
//
// Rule: CL-1.
func ValidClusterName(name string) bool {
	return ValidMasterName(name) && FitsHello(name) && len(name) <= MaxClusterName && !strings.Contains(name, "/")
}

// ValidLabel tells whether a text can be what is behind the slash in the name of a shard.
//
// Rule: CL-5.
func ValidLabel(label string) bool {
	return ValidMasterName(label) && FitsHello(label) && len(label) <= maxLabel && !strings.Contains(label, "/")
}

// family is the cluster that a name would belong to.
func family(name string) string {
	first, _, _ := strings.Cut(name, "/")
	return first
}
