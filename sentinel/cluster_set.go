package sentinel

import (
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/sentinel/internal/cmdargs"
)

// optionsOrRefuse is what SENTINEL SET changes: a master, or what stands for the options of all
// shards of a cluster; nil after the error was answered.
//
// Rule: CL-2, CL-6.
func (c *Core) optionsOrRefuse(in Request) (m *master, rc *redisCluster) {
	if rc = c.clusterNamed(string(in.Args[2])); rc != nil {
		return &rc.proto, rc
	}
	if m = c.masterOrRefuse(in); m != nil && m.shard != nil {
		c.refuse(in.ID, shardText(m))
		return nil, nil
	}
	return m, nil
}

// nameTaken reports whether a master or a cluster may not have a name, as another has it, or
// one of its shards may.
func (c *Core) nameTaken(name string) bool {
	of, _, _ := strings.Cut(name, "/")
	return c.byName[name] != nil || c.clusterNamed(name) != nil || c.clusterNamed(of) != nil
}

// mastersOrRefuse are the masters that a name stands for: one, all of a cluster, or all there are
// for `*`; false after the error was answered.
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

// pointless says what is wrong with an option of a cluster that only masters have, or "".
//
// Rule: CL-2.
func pointless(o cmdargs.Option, rc *redisCluster) string {
	switch {
	case rc != nil && !o.IsOf(conf.OfClusters):
		return "ERR Option '" + cmdargs.Echo(o.Typed) + "' does not apply to a cluster"
	case rc == nil && !o.IsOf(conf.OfMasters):
		return "ERR Unknown option or number of arguments for SENTINEL SET '" + cmdargs.Echo(o.Typed) + "'"
	}
	return ""
}
