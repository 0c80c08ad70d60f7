package peermsg

import (
	"strings"

	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/hello"
)

// ParseReplicas returns the addresses in a reply to SENTINEL REPLICAS. It reads at most replication.MaxReported rows,
// and skips those without a valid port. The hosts are not validated. An error counts as an empty list.
//
// Rule: D-16.
func ParseReplicas(v resp.Value) (replicas []replication.Reported) {
	for _, row := range v.Elems[:min(len(v.Elems), replication.MaxReported)] {
		fields := reply.FieldsOf(row.Unfold())
		if port, ok := hello.ParsePort(fields["port"]); ok {
			// The clone keeps the replica from holding the whole reply in memory.
			replicas = append(replicas, replication.Reported{Host: strings.Clone(fields["ip"]), Port: port})
		}
	}
	return replicas
}
