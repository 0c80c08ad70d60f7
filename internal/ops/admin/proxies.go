package admin

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"gosentinel/internal/proxy/proxyd"
	"gosentinel/internal/survey"
)

// proxyIdleLimit is the idle time, in seconds, above which a proxy's connection is a leftover.
// A running proxy queries every Sentinel at least every 5 s.
const proxyIdleLimit = 7

// Proxy is a proxy that Sentinels have as a client.
type Proxy struct {
	proxyd.Announcement
	Host      string   // that its connections come from
	Sentinels []string // that it has queried recently
}

// ConnectedProxies returns the proxies among the clients of some Sentinels, how many of those listed
// their clients, and the first error.
func ConnectedProxies(ctx context.Context, asker *survey.Asker, sentinels []string) (connected []*Proxy, queried int, firstErr error) {
	for _, address := range sentinels {
		// Proxies subscribe to a channel, so the filter omits most other clients.
		clients, err := asker.Ask(ctx, address, "CLIENT", "LIST", "TYPE", "pubsub")
		if err != nil {
			firstErr = cmp.Or(firstErr, err)
			continue
		}
		connected = addConnected(connected, fmt.Sprint(clients), address)
		queried++
	}
	slices.SortFunc(connected, func(a, b *Proxy) int { return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.ID, b.ID)) })
	return connected, queried, firstErr
}

// addConnected adds the proxies in one Sentinel's CLIENT LIST.
func addConnected(all []*Proxy, clients, sentinel string) []*Proxy {
	for line := range strings.Lines(clients) {
		f := survey.Fields{}
		for field := range strings.FieldsSeq(line) {
			name, value, _ := strings.Cut(field, "=")
			f[name] = value
		}
		a, ok := proxyd.ParseAnnouncement(f["name"])
		if !ok {
			continue
		}
		i := slices.IndexFunc(all, func(c *Proxy) bool { return c.ID == a.ID })
		if i < 0 {
			i, all = len(all), append(all, &Proxy{Announcement: a})
		}
		c := all[i]
		// Only a Sentinel on another host sees a routable address.
		if host, _, _ := net.SplitHostPort(f["addr"]); c.Host == "" || net.ParseIP(c.Host).IsLoopback() && net.ParseIP(host) != nil {
			c.Host = host
		}
		if f.Number("idle") <= proxyIdleLimit && !slices.Contains(c.Sentinels, sentinel) {
			c.Sentinels = append(c.Sentinels, sentinel)
			c.Announcement = a // a connection that is in use has the current one
		}
	}
	return all
}

// Dialable replaces the wildcard host of a listening address with the host of another address.
func Dialable(listen, other string) string {
	host, port, err := net.SplitHostPort(listen)
	own, _, noHost := net.SplitHostPort(other)
	if err != nil || noHost != nil || host != "" && host != "*" && !net.ParseIP(host).IsUnspecified() {
		return listen
	}
	return net.JoinHostPort(own, port)
}

// ProxyPlace adds a proxy's host to a listening address that does not name it. Local proxies have the
// same address on every host.
func ProxyPlace(listen, host string) string {
	if own, _, _ := net.SplitHostPort(listen); host == "" || own == host {
		return listen
	}
	return listen + " of host " + host
}
