package replies

import (
	"fmt"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

// Sync returns the reply to SENTINEL SYNC. reason is the reason of s with its alternative.
//
// Rule: SY-14.
func Sync(s *status.SyncStatus, reason string) resp.Value {
	members := make([]resp.Value, len(s.Members))
	for k, member := range s.Members {
		members[k] = resp.Pairs(resp.Str("address"), resp.Str(member.Address), resp.Str("runid"), resp.Str(member.RunID),
			resp.Str("state"), resp.Str(member.State), resp.Str("offset"), resp.Str(fmt.Sprint(member.Offset)))
	}
	return resp.Pairs(
		resp.Str("state"), resp.Str(string(s.State)), resp.Str("reason"), resp.Str(reason),
		resp.Str("risk"), resp.Str(s.Risk),
		resp.Str("setting"), resp.Str(fmt.Sprint(s.Setting)), resp.Str("replicas"), resp.Str(fmt.Sprint(s.Replicas)),
		resp.Str("quorum"), resp.Str(fmt.Sprint(s.Quorum)), resp.Str("epoch"), resp.Str(fmt.Sprint(s.Epoch)),
		resp.Str("members"), resp.List(members...), resp.Str("refusal"), resp.Str(s.Refusal),
	)
}
