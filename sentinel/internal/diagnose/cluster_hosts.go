package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/syntax"
	"gosentinel/sentinel/status"
)

// maxListedNodes bounds the nodes or shards that one text or explanation describes.
const maxListedNodes = 8

// HostSurvey works out what the loss of each host or zone of a cluster would mean now. Add all nodes, then all
// peers. Then call Assess, describe the shard losses that it returns, and take the result from Hosts.
//
// Rule: CL-81.
type HostSurvey struct {
	outlook    *cluster.Outlook
	shardIndex map[string]int
	hostIndex  map[string]int
	hosts      []status.ClusterHost
	homes      [][]cluster.Home // by host, the nodes that are up
	serving    []int            // by shard, the nodes that are up and could serve it
}

// NewHostSurvey returns an empty survey of the cluster that an outlook describes.
func NewHostSurvey(o *cluster.Outlook) HostSurvey {
	s := HostSurvey{outlook: o, shardIndex: make(map[string]int, len(o.Shards)), hostIndex: map[string]int{}, hosts: []status.ClusterHost{}, serving: make([]int, len(o.Shards))}
	for k := range o.Shards {
		s.shardIndex[o.Shards[k].Name] = k
	}
	return s
}

// HostedNode is a node as a HostSurvey counts it.
type HostedNode struct {
	Host, Shard    string
	IsMaster, IsUp bool
	// IsIdle means that it is a replica that could not be promoted.
	IsIdle bool
	// IsLocal means that this Sentinel runs on the node's host.
	IsLocal bool
}

// AddNode counts a node.
func (s *HostSurvey) AddNode(n HostedNode) {
	k, isKnown := s.hostIndex[n.Host]
	if !isKnown {
		k, s.hostIndex[n.Host] = len(s.hosts), len(s.hosts)
		s.hosts, s.homes = append(s.hosts, status.ClusterHost{Host: n.Host}), append(s.homes, nil)
	}
	host := &s.hosts[k]
	if n.IsMaster {
		host.Masters++
	} else {
		host.Replicas++
	}
	if n.IsLocal {
		host.Sentinels, host.Voters = 1, 1
	}
	if !n.IsUp {
		return
	}
	home := cluster.Home{Shard: s.shardIndex[n.Shard], Master: n.IsMaster, Idle: n.IsIdle}
	if !home.Idle {
		s.serving[home.Shard]++
	}
	s.homes[k] = append(s.homes[k], home)
}

// AddPeer counts another Sentinel, if its host has a node.
func (s *HostSurvey) AddPeer(host string, canVote bool) {
	k, isKnown := s.hostIndex[host]
	if !isKnown {
		return
	}
	s.hosts[k].Sentinels++
	if canVote {
		s.hosts[k].Voters++
	}
}

// Rescuers has the facts that decide whether the Sentinels would act after the loss of a host.
type Rescuers struct {
	Electorate
	Cluster       string
	IsWatchOnly   bool // cluster-failover is watch
	InMaintenance []PlacedShard
	DownPeers     []PlacedPeer
}

// PlacedPeer is a Sentinel with its host or zone.
type PlacedPeer struct{ Address, Host string }

// ShardLoss is a host without which no node could serve a shard.
type ShardLoss struct {
	Shard string
	host  *status.ClusterHost
}

// Assess determines the effect of losing each host.
func (s *HostSurvey) Assess(r *Rescuers) (losses []ShardLoss) {
	for k := range s.hosts {
		host := &s.hosts[k]
		wouldAct := r.wouldAct(host)
		lost := cluster.IfLost(s.outlook, s.serving, s.homes[k], wouldAct)
		host.IfLost, host.Cause, host.Fix = string(lost.Verdict), lost.Cause(), lost.Fix()
		switch {
		case lost.Verdict == cluster.LossData:
			losses = append(losses, ShardLoss{s.outlook.Shards[lost.Shard].Name, host})
		case lost.Verdict == cluster.LossNobody && !wouldAct:
			host.Cause, host.Fix = r.whyIdle(host)
		}
	}
	return losses
}

// Hosts ends the survey and returns the hosts, sorted by name.
func (s *HostSurvey) Hosts() []status.ClusterHost {
	for k := range s.hosts {
		host := &s.hosts[k]
		if host.Means = host.Cause; host.Fix != "" {
			host.Means += ": " + host.Fix
		}
	}
	slices.SortFunc(s.hosts, func(a, b status.ClusterHost) int { return cmp.Compare(a.Host, b.Host) })
	return s.hosts
}

func (r *Rescuers) wouldAct(lost *status.ClusterHost) bool {
	return !r.IsWatchOnly && r.maintainedOn(lost.Host) < 0 && r.Usable-lost.Voters >= r.Needed()
}

// maintainedOn returns the index of the first shard in maintenance whose master is on a host, or -1.
func (r *Rescuers) maintainedOn(host string) int {
	return slices.IndexFunc(r.InMaintenance, func(s PlacedShard) bool { return s.Host == host })
}

// whyIdle says why the Sentinels would not act without a host, and what to do about it.
func (r *Rescuers) whyIdle(lost *status.ClusterHost) (cause, fix string) {
	if r.IsWatchOnly {
		return "cluster-failover is watch", "run `SENTINEL SET " + syntax.RedisWord(r.Cluster) + " gosentinel-cluster-failover rescue` on each Sentinel"
	}
	if k := r.maintainedOn(lost.Host); k >= 0 {
		return r.InMaintenance[k].Name + " is in maintenance", "run `SENTINEL MAINTENANCE " + syntax.RedisWord(r.Cluster) + " OFF`"
	}
	var down []string
	for _, p := range r.DownPeers {
		if p.Host != lost.Host {
			down = append(down, p.Address)
		}
	}
	fix = "add a Sentinel on another host"
	if down != nil {
		fix = "start the Sentinel at " + strings.Join(down, ", ")
	}
	return fmt.Sprintf("%d of %s would remain, %d needed", r.Usable-lost.Voters, plural.Count(r.Voters, "Sentinel"), r.Needed()), fix
}

// ShardNode is a node of a shard that a host's loss would leave without a master.
type ShardNode struct {
	Address, Host string
	IsDown        bool
	Rejection     string // why a replica cannot be promoted
}

// Describe records why no other node could serve the shard, and what to do about it. The first node is the
// configured master.
func (l ShardLoss) Describe(shard ShardRef, nodes []ShardNode) {
	var down, rejected []string
	for k, n := range nodes {
		switch {
		case n.Host == l.host.Host:
		case n.IsDown:
			down = append(down, n.Address)
		case k == 0:
			rejected = append(rejected, n.Address+": it is not a replica yet")
		default:
			rejected = append(rejected, n.Address+": "+n.Rejection)
		}
	}
	switch {
	case rejected != nil:
		l.host.Cause = "no other node of " + l.Shard + " could be promoted (" + strings.Join(rejected[:min(len(rejected), maxListedNodes)], "; ") + ")"
	case down != nil:
		l.host.Cause = "all other nodes of " + l.Shard + " are down"
	default:
		l.host.Cause = "all nodes of " + l.Shard + " are on that host"
	}
	l.host.Fix = "add a replica on another host with " + shard.addReplicaCommand()
	if down != nil {
		l.host.Fix = "start " + strings.Join(down, ", ")
	}
}
