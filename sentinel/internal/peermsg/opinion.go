package peermsg

import (
	"strings"

	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
)

// MaxLeaderBytes limits the text for which a peer may report a vote.
const MaxLeaderBytes = 128

// noLeader represents the absence of a vote on the wire.
const noLeader = "*"

// Opinion is a reply to SENTINEL IS-MASTER-DOWN-BY-ADDR. The zero value says that the master is up,
// and reports no vote.
type Opinion struct {
	IsDown bool
	Leader quorum.RunID // the candidate that has the sender's vote; "" = none
	Epoch  quorum.Epoch // of that vote
}

// Reply encodes the opinion.
//
// Rule: B-330, B-331.
func (o Opinion) Reply() resp.Value {
	var down int64
	if o.IsDown {
		down = 1
	}
	leader := string(o.Leader)
	if leader == "" {
		leader = noLeader
	}
	return resp.List(resp.Int(down), resp.Str(leader), resp.Int(o.Epoch.Wire()))
}

// ParseOpinion returns false for a malformed reply.
//
// Rule: B-322.
func ParseOpinion(v resp.Value) (Opinion, bool) {
	if v.Kind != resp.Array || len(v.Elems) != 3 {
		return Opinion{}, false
	}
	down, leader, epoch := &v.Elems[0], &v.Elems[1], &v.Elems[2]
	hasValidTypes := down.Kind == resp.Integer && leader.Kind == resp.Bulk && epoch.Kind == resp.Integer
	if !hasValidTypes || !isValidLeader(leader.Str) || epoch.Int < 0 {
		return Opinion{}, false
	}
	o := Opinion{IsDown: down.Int == 1, Epoch: quorum.Epoch(epoch.Int)}
	if leader.Str != noLeader {
		o.Leader = quorum.RunID(leader.Str)
	}
	return o, true
}

// isValidLeader accepts more than run IDs, because Redis Sentinel votes for any text. The text is
// logged, so it must be short and free of white space and control bytes.
func isValidLeader(s string) bool {
	return s != "" && len(s) <= MaxLeaderBytes && !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r == 0x7f })
}
