package sentinel

import (
	"cmp"
	"slices"

	"gosentinel/conf"
	"gosentinel/replication"
)

// ProxyService is the input that says whether an embedded proxy serves its clients. It only causes a
// finding, and never a failover.
type ProxyService struct {
	ID string
	// Name is that of the master or cluster to which the proxy routes.
	Name string
	// Port is 0 if the proxy listens only on Unix sockets.
	Port int
	// Cause is "" once the proxy serves again. Step is what the operator can do.
	Cause, Step string
}

func (ProxyService) isInput() {}

func (c *Core) noteProxyService(in ProxyService) {
	c.failingProxies = slices.DeleteFunc(c.failingProxies, func(p ProxyService) bool { return p.ID == in.ID })
	if in.Cause != "" {
		c.failingProxies = append(c.failingProxies, in)
	}
}

// findFailingProxies reports the embedded proxies of m. The first shard has those of its cluster.
//
// Rule: O-146.
func (c *Core) findFailingProxies(m *master, add addFinding) {
	for _, p := range c.failingProxies {
		if p.Name != m.familyName() || !m.leadsFamily() {
			continue
		}
		subject, endpoint := "the proxy "+p.ID, conf.Endpoint{}
		host := cmp.Or(c.announceIP, m.link.cmd.local)
		if host != "" && p.Port != 0 {
			subject, endpoint = "the proxy on "+replication.Join(host, p.Port), conf.Endpoint{Host: host, Port: p.Port}
		}
		f := add(findingProxyError, &m.instance, "%s does not serve its clients: %s", subject, p.Cause)
		f.proxy, f.step = endpoint, p.Step
	}
}
