package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/proxy/proxyd"
	"gosentinel/internal/survey"
	"gosentinel/quorum"
)

// proxyEndpoint is one listening address of a proxy.
//
// Rule: O-114.
type proxyEndpoint struct {
	Address    string `json:"address"`
	Kind       string `json:"kind"` // read-write or read-only
	TLS        bool   `json:"tls,omitempty"`
	Name       string `json:"name"` // the master or cluster that it routes to
	ID         string `json:"id"`
	Standalone bool   `json:"standalone,omitempty"`
	State      string `json:"state"` // as in SENTINEL PROXY, or else connected or unresponsive
	// MasterError is why the proxy cannot reach the master.
	MasterError string `json:"master_error,omitempty"`

	// From SENTINEL PROXY.
	Sentinel string `json:"sentinel,omitempty"`
	Clients  *int64 `json:"clients,omitempty"`

	// From CLIENT LIST.
	Host      string `json:"host,omitempty"` // that its connections come from
	Connected int    `json:"connected_sentinels,omitempty"`
	Queried   int    `json:"queried_sentinels,omitempty"`
}

// addProxies completes p with the endpoints that route to its masters.
func (s *session) addProxies(ctx context.Context, p *picture, reachable []watcher) {
	var embeddedErr error
	listsEmbedded := false
	for _, w := range reachable {
		if w.Kind == survey.Ours {
			proxies, err := s.Ask(ctx, w.Address, "SENTINEL", "PROXY")
			listsEmbedded, embeddedErr = listsEmbedded || err == nil, cmp.Or(embeddedErr, err)
			for _, f := range survey.ListOf(proxies) {
				if name := p.routedBy(f); name != "" {
					p.Proxies = append(p.Proxies, endpointsOf(f, name, w.Address)...)
				}
			}
		}
	}
	connected, queried, clientsErr := connectedProxies(ctx, s.Asker, reachable, p.Sentinels)
	for _, c := range connected {
		// A read-only user is denied SENTINEL PROXY, which can also pause writes.
		if (!c.Embedded || !listsEmbedded) && slices.ContainsFunc(p.Masters, func(m standing) bool { return m.Name == c.Master }) {
			p.Proxies = append(p.Proxies, c.endpoints(queried)...)
		}
	}
	if embeddedErr != nil && (listsEmbedded || queried == 0 || len(p.Clusters) > 0) {
		s.cmd.PrintErrln(printable("Warning: cannot list the embedded proxies of " + embeddedErr.Error()))
	}
	if queried == 0 && survey.Code(clientsErr) == "NOPERM" {
		s.cmd.PrintErrln("Warning: cannot list standalone proxies: the user lacks +client|list")
	}
}

// connectedProxy is a proxy that Sentinels have as a client.
type connectedProxy struct{ *admin.Proxy }

// connectedProxies is admin.ConnectedProxies for the Sentinels that status shows, without the proxies that are gone.
func connectedProxies(ctx context.Context, asker *survey.Asker, reachable, known []watcher) (connected []*connectedProxy, queried int, firstErr error) {
	var addresses []string
	for _, w := range reachable {
		addresses = append(addresses, w.Address)
	}
	proxies, queried, firstErr := admin.ConnectedProxies(ctx, asker, addresses)
	for _, proxy := range proxies {
		if !isGone(proxy, proxies, known) {
			connected = append(connected, &connectedProxy{proxy})
		}
	}
	return connected, queried, firstErr
}

// isGone reports whether a proxy has been removed or replaced. A host that loses power leaves its
// connections on the Sentinels for minutes. Without such evidence, they may be those of a proxy that hangs.
func isGone(proxy *admin.Proxy, all []*admin.Proxy, known []watcher) bool {
	if len(proxy.Sentinels) > 0 {
		return false
	}
	// Each embedded proxy belongs to a Sentinel. Hosts are counted, because a Sentinel may announce another address than its proxy connects from.
	activeHosts := map[string]bool{}
	for _, other := range all {
		if other.Embedded && len(other.Sentinels) > 0 {
			activeHosts[other.Host] = true
		}
	}
	if proxy.Embedded && !activeHosts[proxy.Host] && len(activeHosts) >= len(known) {
		return true
	}
	return slices.ContainsFunc(all, func(other *admin.Proxy) bool {
		return len(other.Sentinels) > 0 && other.Host == proxy.Host && other.Master == proxy.Master &&
			maps.EqualFunc(other.Listeners, proxy.Listeners, slices.Equal)
	})
}

func (c *connectedProxy) endpoints(queried int) (all []proxyEndpoint) {
	for _, option := range proxyd.ListenOptions {
		for _, address := range c.Listeners[option.Name] {
			e := newEndpoint(option, admin.Dialable(address, net.JoinHostPort(c.Host, "0")), c.Master, c.ID)
			e.Standalone, e.Host, e.Connected, e.Queried, e.State = !c.Embedded, c.Host, len(c.Sentinels), queried, "connected"
			e.MasterError = c.MasterError
			if e.Connected == 0 {
				e.State = "unresponsive"
			}
			all = append(all, e)
		}
	}
	return all
}

func newEndpoint(option proxyd.ListenOption, address, name, id string) proxyEndpoint {
	e := proxyEndpoint{Address: address, Kind: "read-write", TLS: option.TLS, Name: name, ID: id}
	if option.ReadOnly {
		e.Kind = "read-only"
	}
	return e
}

// routedBy returns the master or cluster of p that a proxy routes to, or "". A proxy that
// was given seed nodes instead of a cluster's name is recognized by their addresses.
func (p *picture) routedBy(proxy survey.Fields) string {
	targets := append(strings.Fields(proxy["name"]), proxy["master"])
	for _, m := range p.Masters {
		switch {
		case m.Name == proxy["name"]:
			return m.Name
		case m.group == "", m.group == m.Name: // no shard
		case m.group == proxy["cluster"], m.group == proxy["name"],
			slices.ContainsFunc(m.Members, func(x server) bool { return slices.Contains(targets, x.Address) }):
			return m.group
		}
	}
	return ""
}

func endpointsOf(proxy survey.Fields, name, sentinel string) (all []proxyEndpoint) {
	for _, field := range proxyd.ListenOptions {
		for address := range strings.FieldsSeq(proxy[field.Name]) {
			e, clients := newEndpoint(field, admin.Dialable(address, sentinel), name, proxy["id"]), proxy.Number("clients")
			if field.ReadOnly {
				clients = proxy.Number("read-only-clients")
			}
			e.Sentinel, e.State, e.Clients = sentinel, proxy["state"], &clients
			e.MasterError = proxy["master-error"]
			all = append(all, e)
		}
	}
	return all
}

// condition returns the mark and the text of the endpoint's state.
func (e *proxyEndpoint) condition() (mark, string) {
	if e.failsCommands() {
		return trouble, "cannot reach the master"
	}
	switch e.State {
	case "writes":
		return fine, "serving"
	case "rests":
		return fine, "idle"
	case "held by hand":
		return warning, "paused by HOLD"
	case "connected":
		state := fmt.Sprintf("connected to %d of %s", e.Connected, plural.Count(e.Queried, "Sentinel"))
		if e.Connected >= quorum.Majority(e.Queried) {
			return fine, state
		}
		return warning, state
	}
	return warning, e.State
}

func proxiesTable(endpoints []proxyEndpoint) *table {
	t := &table{names: []string{"PROXY", "ROUTES TO", "KIND", ">CLIENTS", "SENTINEL", "STATE"}}
	for _, e := range endpoints {
		m, state := e.condition()
		kind := e.Kind
		// Sidecars have the same listening address on every host.
		if host, _, _ := net.SplitHostPort(e.Address); e.Host != "" && host != e.Host {
			state += ", from " + e.Host
		}
		clients, sentinel := "-", orDash(e.Sentinel)
		if e.Clients != nil {
			clients = strconv.FormatInt(*e.Clients, 10)
		}
		if e.Standalone {
			sentinel = "standalone"
		}
		if e.TLS {
			kind += ", TLS"
		}
		t.add(m, e.Address, e.Name, kind, clients, sentinel, state)
	}
	return t
}

// shownStandalone is how many endpoints of standalone proxies status lists without --all.
const shownStandalone = 10

// abridgeProxies keeps the table short for a fleet, of which it shows only the first unhealthy
// endpoints. note counts the others, and is "" if there are none.
func abridgeProxies(all []proxyEndpoint) (shown []proxyEndpoint, note string) {
	var unhealthy []proxyEndpoint
	healthy := 0
	for _, e := range all {
		switch condition, _ := e.condition(); {
		case !e.Standalone:
			shown = append(shown, e)
		case condition == fine:
			healthy++
		default:
			unhealthy = append(unhealthy, e)
		}
	}
	if healthy+len(unhealthy) <= shownStandalone {
		return all, ""
	}
	listed := min(len(unhealthy), shownStandalone)
	note = fmt.Sprintf("endpoints of standalone proxies not shown: %d healthy, %d unhealthy; --all lists them", healthy, len(unhealthy)-listed)
	return append(shown, unhealthy[:listed]...), note
}
