package replies

import (
	"strconv"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/resp"
)

// Registration is the reply to SENTINEL REGISTER. A supervisor reads it as a membership.Report.
//
// Rule: M-2, K-2.28.
type Registration struct {
	SentinelID                   string
	Role                         membership.Role
	Reason                       string
	Voters, Quorum, SyncReplicas int
	IsFailingOver                bool
	Peers                        []string
	Reliance                     membership.Reliance

	// The reply omits these fields if they are zero. MasterID is sent with Standing, for a cluster node.
	FinalOffset, MasterExit     string
	NewestRevision, MasterLimit int64
	Share                       membership.GroupShare
	Standing                    membership.Standing
	Fence                       membership.Fence
	HasFence                    bool // Fence is known, even if it is 0
	MasterID                    string
}

// Reply returns the fields as a map.
func (r *Registration) Reply() resp.Value {
	var fields, peers []resp.Value
	add := func(key, value string) { fields = append(fields, resp.Str(key), resp.Str(value)) }
	for _, p := range r.Peers {
		peers = append(peers, resp.Str(p))
	}
	failover := "no"
	if r.IsFailingOver {
		failover = "yes"
	}
	add("id", r.SentinelID)
	add("role", string(r.Role))
	add("reason", r.Reason)
	add("voters", strconv.Itoa(r.Voters))
	add("failover", failover)
	fields = append(fields, resp.Str("peers"), resp.List(peers...))
	add("reliance", string(r.Reliance))
	add("sync-replicas", strconv.Itoa(r.SyncReplicas))
	add("quorum", strconv.Itoa(r.Quorum))
	if r.FinalOffset != "" {
		add(membership.FinalOffset, r.FinalOffset)
	}
	if r.MasterExit != "" {
		add(membership.MasterExit, r.MasterExit)
	}
	if r.NewestRevision > 0 {
		add(membership.NewestRevision, strconv.FormatInt(r.NewestRevision, 10))
	}
	if r.MasterLimit > 0 {
		add(membership.MasterLimit, strconv.FormatInt(r.MasterLimit, 10))
	}
	if r.Share.Smallest > 0 {
		add(membership.SmallestShare, strconv.FormatInt(r.Share.Smallest, 10))
		if r.Share.IsComplete {
			add(membership.AllShares, "yes")
		}
	}
	if r.HasFence {
		add(membership.FenceField, strconv.FormatInt(int64(r.Fence), 10))
	}
	if r.Standing != "" {
		add("standing", string(r.Standing))
		add("master-id", r.MasterID)
	}
	return resp.Pairs(fields...)
}
