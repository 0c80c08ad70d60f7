package bestcopy

import (
	"time"

	"gosentinel/quorum"
)

const (
	// linkDownFactor times down-after is how long a candidate may have been without its master link (B-711).
	linkDownFactor = 10
	// AgreementDelay is how much later than down-after the Sentinels may agree on a failure:
	// one PING period until they notice it, and one for their replies.
	AgreementDelay = 2 * time.Second
	// minEmptyWait gives the server with the data the time to restart, however short failover-timeout is.
	minEmptyWait = 30 * time.Second
)

// EmptyWait replaces the usual wait when the best available server has no keys and a missing server may have some.
// Making the empty server the master erases every other copy by a full sync, so this wait is never shorter than
// minEmptyWait. A cluster shard and a synchronous group never accept that loss automatically.
//
// Rule: D-8.
func EmptyWait(usual time.Duration, isShardOrSynchronous bool) time.Duration {
	if isShardOrSynchronous {
		return Forever
	}
	return max(usual, minEmptyWait)
}

// Downtime has the times from which a Sentinel infers when a master stopped serving.
type Downtime struct {
	LastValidReply time.Duration // to PING; 0 = none since this Sentinel started

	IsSDown                bool
	SDownSince, ODownSince time.Duration // the start of the last one, even if it has ended

	IsDemoted bool // it reports the replica role, since RoleSince
	RoleSince time.Duration

	DownAfter time.Duration
}

// LastResponse is when the master last responded to this Sentinel as a master.
func (d Downtime) LastResponse() time.Duration {
	if d.IsDemoted {
		return min(d.LastValidReply, d.RoleSince)
	}
	return d.LastValidReply
}

// LastServed is the latest time at which the master is known to have been running. A late ODOWN means that peers
// reached it for longer than this Sentinel did. detection is how long they have probably taken to notice its failure.
func (d Downtime) LastServed(detection time.Duration) time.Duration {
	if d.LastValidReply > 0 && d.IsSDown && d.ODownSince >= d.SDownSince && !d.IsDemoted {
		return max(d.LastResponse(), d.ODownSince-detection-AgreementDelay)
	}
	return d.LastResponse()
}

// LinkDeadline is the value of Memory.LinkDeadline.
func (d Downtime) LinkDeadline() time.Duration { return d.LastResponse() - linkDownFactor*d.DownAfter }

// MaxLinkDown is how long a candidate may have been without its link. lastLinkLoss is the latest time at which a
// replica has lost its link, or quorum.DistantPast.
//
// Rule: B-711.
func (d Downtime) MaxLinkDown(now, lastLinkLoss time.Duration) time.Duration {
	limit := linkDownFactor * d.DownAfter
	if d.IsSDown {
		// No replica can be linked to a master that is down, so that time does not count against any.
		limit += now - d.unlinkedSince(lastLinkLoss)
	}
	return limit
}

// unlinkedSince is the time since which replicas cannot be expected to be linked to the master, which is SDOWN. A master
// that was demoted has dropped them before its SDOWN.
//
// Departs: a master that failed before this Sentinel started counts as gone since the last replica
// lost its link. Redis Sentinel counts from its own start, and then rejects every replica (ADR 0002).
func (d Downtime) unlinkedSince(lastLinkLoss time.Duration) time.Duration {
	since := d.SDownSince
	if d.IsDemoted {
		since = min(since, d.RoleSince)
	}
	if d.LastValidReply > 0 {
		return min(since, d.LastValidReply) // its SDOWN may have been cleared and set again since then
	}
	if lastLinkLoss == quorum.DistantPast {
		return since
	}
	return min(since, lastLinkLoss)
}
