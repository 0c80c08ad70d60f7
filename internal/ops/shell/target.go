package shell

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"gosentinel/internal/survey"
)

// Monitored is what the Sentinels report about their masters.
type Monitored struct {
	Tables   []survey.Table
	Clusters []string
}

// Names returns the masters that are no shards, and the clusters.
func (m Monitored) Names() []string {
	names := slices.Clone(m.Clusters)
	for _, t := range m.Tables {
		if m.clusterOf(t.Master) == "" {
			names = append(names, t.Master)
		}
	}
	slices.Sort(names)
	return names
}

func (m Monitored) clusterOf(master string) string {
	cluster, _, isShard := strings.Cut(master, "/")
	if isShard && slices.Contains(m.Clusters, cluster) {
		return cluster
	}
	return ""
}

// Masters returns the master or shard with this name, or the shards of the cluster with this name.
func (m Monitored) Masters(name string) (tables []survey.Table) {
	for _, t := range m.Tables {
		if name != "" && (t.Master == name || m.clusterOf(t.Master) == name) {
			tables = append(tables, t)
		}
	}
	return tables
}

// Reachable returns the first master that a Sentinel sees up, or else the first one.
func Reachable(masters []survey.Table) survey.Table {
	isUp := func(r survey.Row) bool { return r.Master != nil && !r.Disagrees && r.Master.State() == "up" }
	k := slices.IndexFunc(masters, func(t survey.Table) bool { return slices.ContainsFunc(t.Rows, isUp) })
	return masters[max(k, 0)]
}

// ServerOn returns the only one of the addresses that is on host.
func ServerOn(host string, addresses []string) (string, error) {
	addresses = slices.Compact(slices.Sorted(slices.Values(addresses)))
	matches := slices.DeleteFunc(slices.Clone(addresses), func(address string) bool {
		name, _, _ := net.SplitHostPort(address) // a Sentinel has reported it
		// The first label is the name of a pod, or a host's short name.
		isShortName := net.ParseIP(name) == nil && strings.HasPrefix(strings.ToLower(name), strings.ToLower(host)+".")
		return !strings.EqualFold(name, host) && !isShortName
	})
	switch len(matches) {
	case 0:
		return "", fmt.Errorf("no server is on %q; the servers are %s", host, strings.Join(addresses, ", "))
	case 1:
		return matches[0], nil
	}
	return "", fmt.Errorf("several servers are on %q; name a shard, or give one of %s", host, strings.Join(matches, ", "))
}
