package sentinel

import (
	"slices"
	"strings"
)

// optionsOrRefuse returns the target of SENTINEL SET or REMOVE: a master, or a cluster and the template of its shards'
// options. It replies with an error and returns nil for an unknown name, and for a shard, which is configured only through
// its cluster.
//
// Rule: CL-2, CL-6.
func (c *Core) optionsOrRefuse(in Request) (m *master, rc *redisCluster) {
	if rc = c.clusterNamed(string(in.Args[2])); rc != nil {
		return &rc.template, rc
	}
	if m = c.masterOrRefuse(in); m != nil && m.shard != nil {
		c.replyError(in.ID, shardNotClusterError(m))
		return nil, nil
	}
	return m, nil
}

// nameTaken reports whether a master or a cluster has this name. All names that start with `<cluster>/` are taken too,
// because they are reserved for that cluster's shards.
func (c *Core) nameTaken(name string) bool {
	of, _, _ := strings.Cut(name, "/")
	return c.byName[name] != nil || c.clusterNamed(name) != nil || c.clusterNamed(of) != nil
}

// mastersOrRefuse returns the masters that a command names: one master, all shards of a cluster, or all masters for
// `*`. For an unknown name it replies with an error and returns false. SENTINEL MAINTENANCE and FINDINGS use it.
//
// Rule: CL-6.
func (c *Core) mastersOrRefuse(in Request) (masters []*master, known bool) {
	name := string(in.Args[2])
	if name == "*" {
		return c.masters, true
	}
	if rc := c.clusterNamed(name); rc != nil {
		return slices.Clone(rc.shards), true
	}
	if m := c.masterOrRefuse(in); m != nil {
		return []*master{m}, true
	}
	return nil, false
}
