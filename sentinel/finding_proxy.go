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

// findFailingProxies returns the findings about the embedded proxies of m. The first shard has those of its cluster.
//
// Rule: O-146.
func (c *Core) findFailingProxies(m *master) (found []finding) {
	for _, p := range c.failingProxies {
		if p.Name != m.familyName() || !m.leadsFamily() {
			continue
		}
		f := finding{code: findingProxyError, i: &m.instance}
		subject := "the proxy " + p.ID
		host := cmp.Or(c.announceIP, m.link.cmd.local)
		if host != "" && p.Port != 0 {
			f.proxy = conf.Endpoint{Host: host, Port: p.Port}
			subject = "the proxy on " + replication.Join(host, p.Port)
		}
		f.text = subject + " does not serve its clients: " + p.Cause + ". " + p.Step
		found = append(found, f)
	}
	return found
}
