package sentinel

import (
	"bytes"
	"cmp"
	"slices"

	"gosentinel/internal/wire/escape"
	"gosentinel/replication"
)

// HostStatusField is the line of INFO that has a HostStatus as JSON.
const HostStatusField = "gosentinel_host"

// HostStatus is what only a Sentinel itself can see. Peers read it from INFO, because their
// user may not run SENTINEL FINDINGS or SENTINEL PROXY.
//
// Rule: O-147.
type HostStatus struct {
	// NotSaved is the text of the finding not-saved, or "".
	NotSaved string        `json:"not_saved,omitempty"`
	Proxies  []ProxyStatus `json:"proxies,omitempty"`
}

// ProxyStatus describes an embedded proxy.
type ProxyStatus struct {
	ID string `json:"id"`
	// Name is that of its master or cluster.
	Name string `json:"name"`
	// Address is "" if it is unknown, or if the proxy listens only on Unix sockets.
	Address string `json:"address,omitempty"`
	// Error is the text of the finding proxy-error, or "".
	Error string `json:"error,omitempty"`
}

// IsImpaired reports whether the host cannot vote, or fails the clients of a master or cluster.
func (h HostStatus) IsImpaired(name string) bool {
	return h.NotSaved != "" || slices.ContainsFunc(h.Proxies, func(p ProxyStatus) bool { return p.Name == name && p.Error != "" })
}

// HostStatus changes nothing.
func (c *Core) HostStatus() HostStatus {
	h := HostStatus{NotSaved: c.diskProblem()}
	for _, p := range c.proxies {
		status := ProxyStatus{ID: p.ID, Name: p.Name}
		host := c.announceIP
		if k := slices.IndexFunc(c.masters, func(m *master) bool { return m.familyName() == p.Name }); k >= 0 {
			host = cmp.Or(host, c.masters[k].link.cmd.local)
		}
		if host != "" && p.Port != 0 {
			status.Address = replication.Join(host, p.Port)
		}
		if p.Cause != "" {
			status.Error = p.failure(status.Address)
		}
		h.Proxies = append(h.Proxies, status)
	}
	return h
}

// appendHostStatus appends the line of INFO, if there are embedded proxies.
func (c *Core) appendHostStatus(info []byte) []byte {
	h := c.HostStatus()
	if h.Proxies == nil {
		return info
	}
	text, _ := escape.Marshal(h) // strings cannot fail
	// Client libraries split a value that contains "=" into pairs.
	text = bytes.ReplaceAll(bytes.TrimSpace(text), []byte("="), []byte(`\u003d`))
	return append(append(append(info, HostStatusField+":"...), text...), "\r\n"...)
}

// PeerAddresses returns the addresses of the other gosentinel Sentinels, by master. It changes nothing.
func (c *Core) PeerAddresses() map[string][]string {
	byMaster := map[string][]string{}
	for _, m := range c.masters {
		for _, p := range m.peers {
			if p.link.isGosentinel && !p.sdown {
				byMaster[m.name] = append(byMaster[m.name], c.replicaName(p.addr))
			}
		}
	}
	return byMaster
}
