package hostplan

import (
	"maps"
	"regexp"
	"strings"
)

// Server is one of the servers that a host runs.
type Server struct {
	// Config is the name of its configuration file.
	Config string
	// Probe is the HTTP address of its supervisor.
	Probe string
	// Shard is the label of a cluster node's shard, and "" in a group.
	Shard string `json:",omitempty"`
}

var nodeConfig = regexp.MustCompile(`^s\d+\.conf$`)

// NodeConfig returns the name of the configuration file of a shard's node.
func NodeConfig(shard string) string { return shard + ".conf" }

// Nodes returns the cluster nodes of the host with these files.
//
// Rule: M-101.
func (f Files) Nodes() (nodes []Server) {
	for _, name := range f.Names() {
		if !nodeConfig.MatchString(name) {
			continue
		}
		// An operator's own file of that name has no such line.
		probe := f.Option(name, "#gosentinel probe ")
		if probe != "" {
			nodes = append(nodes, Server{Config: name, Probe: probe, Shard: strings.TrimSuffix(name, ".conf")})
		}
	}
	return nodes
}

// Servers returns all servers of the host with these files. A witness has none.
func (f Files) Servers() []Server {
	nodes := f.Nodes()
	if nodes != nil || f.IsWitness() {
		return nodes
	}
	return []Server{{Config: "server.conf", Probe: f.Option("supervisor.conf", "http ")}}
}

// NodesMissingFrom returns the nodes that other lacks.
func (f Files) NodesMissingFrom(other Files) (missing []Server) {
	for _, node := range f.Nodes() {
		if other[node.Config] == nil {
			missing = append(missing, node)
		}
	}
	return missing
}

// KeepingNodesOf returns sealed files that also have the nodes of present.
func (f Files) KeepingNodesOf(present Files) Files {
	files := maps.Clone(f)
	for _, node := range present.NodesMissingFrom(f) {
		files[node.Config] = present[node.Config]
	}
	manifest, _ := f.Manifest() // it has just been written
	files.Seal(manifest.Converted)
	return files
}
