package survey

import (
	"context"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/advice"
	"gosentinel/sentinel/status"
)

// These are users that init creates. admin has the same password on the Sentinels and the nodes.
const (
	adminUser      = "admin"
	localProxyUser = "local-proxy"
)

// recentLoginSeconds covers three attempts of a dormant proxy.
const recentLoginSeconds = 15

// RefusedProxies returns a finding for each cluster from init whose nodes reject the password of a local
// proxy. Such proxies never contact a Sentinel, so it reads the nodes' ACL LOG, and ignores a node that
// does not return it. s must have been queried with Explain. If shards is not empty, only their clusters count.
//
// Rule: O-150.
func (a *Asker) RefusedProxies(ctx context.Context, s *Sentinel, shards []string) (findings []status.Finding) {
	if a.options.User != adminUser {
		return nil // any other user would only add a denial to each log
	}
	for _, cluster := range s.clustersFromInit(shards) {
		hosts := a.refusedHosts(ctx, s.Address, cluster)
		if hosts == nil {
			continue
		}
		where := "host " + hosts[0]
		if len(hosts) > 1 {
			where = "hosts " + plural.Abridge(hosts)
		}
		cause := "the nodes reject the password of the proxy on " + where + ", and possibly on others"
		step := "Copy the current clients/proxy-" + cluster + ".conf to each such application host, and install it there with gosentinel install-proxy"
		findings = append(findings, status.Finding{Code: "proxy-refused", Level: status.FindingWarning, Master: cluster,
			Text: advice.Sentences(cause, step), Step: step})
	}
	return findings
}

func (s *Sentinel) clustersFromInit(shards []string) (names []string) {
	for i := range s.Masters {
		e := s.Masters[i].Explanation
		if e == nil || (len(shards) > 0 && !slices.Contains(shards, e.Master)) {
			continue
		}
		if e.Deployment == advice.Init && strings.HasPrefix(e.Master, e.Group+"/") && !slices.Contains(names, e.Group) {
			names = append(names, e.Group)
		}
	}
	return names
}

// refusedHosts queries every node, because a node merges the failures of one user and keeps only the last
// client's address, and because a proxy stays logged in to the nodes that have not restarted.
func (a *Asker) refusedHosts(ctx context.Context, sentinelAddress, cluster string) []string {
	ctx, cancel := context.WithTimeout(ctx, 2*patience)
	defer cancel()
	answer, _ := a.Ask(ctx, sentinelAddress, "SENTINEL", "CLUSTER", cluster) // Clusters reports the error
	nodes := ListOf(valueOf(answer, "nodes"))
	byNode := make([][]string, len(nodes))
	var queries sync.WaitGroup
	for k, node := range nodes {
		if node["state"] != "up" {
			continue
		}
		queries.Go(func() {
			log, _ := a.Ask(ctx, node["address"], "ACL", "LOG", "128") // all entries, by default
			byNode[k] = FailedProxyLogins(ListOf(log))
		})
	}
	queries.Wait()
	hosts := slices.Concat(byNode...)
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// FailedProxyLogins returns the source IPs of the recent entries. It omits the node's own host, from which
// apply tests that a retired password fails. The other hosts' nodes show a proxy that runs there.
func FailedProxyLogins(log []Fields) (hosts []string) {
	for _, entry := range log {
		age, err := strconv.ParseFloat(entry["age-seconds"], 64)
		if err != nil || age > recentLoginSeconds || entry["reason"] != "auth" || entry["username"] != localProxyUser {
			continue
		}
		source := ClientIP(entry["client-info"], "addr")
		if source.IsValid() && source != ClientIP(entry["client-info"], "laddr") {
			hosts = append(hosts, source.String())
		}
	}
	return hosts
}

// LocalProxyHosts returns the sorted source IPs of the local proxies in a reply to CLIENT LIST.
func LocalProxyHosts(list string) (hosts []string) {
	for line := range strings.Lines(list) {
		if slices.Contains(strings.Fields(line), "user="+localProxyUser) {
			hosts = append(hosts, ClientIP(line, "addr").String())
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// ClientIP returns the zero value if a line of CLIENT LIST has no IP in that field.
func ClientIP(line, field string) netip.Addr {
	_, rest, _ := strings.Cut(line, " "+field+"=")
	value, _, _ := strings.Cut(rest, " ")
	address, _ := netip.ParseAddrPort(value)
	return address.Addr()
}
