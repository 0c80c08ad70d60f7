package failovertext

import (
	"strconv"
	"strings"

	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
)

// QuorumReply returns the reply to SENTINEL CKQUORUM, which is that of Redis Sentinel.
//
// Rule: K-2.6.
func QuorumReply(usable, configuredQuorum, voters int) resp.Value {
	var lacks []string
	if usable < configuredQuorum {
		lacks = append(lacks, "Not enough available Sentinels to reach the specified quorum for this master")
	}
	if usable < quorum.Majority(voters) {
		lacks = append(lacks, "Not enough available Sentinels to reach the majority and authorize a failover")
	}
	if len(lacks) > 0 {
		return resp.Err("NOQUORUM " + strconv.Itoa(usable) + " usable Sentinels. " + strings.Join(lacks, ". "))
	}
	return resp.Status("OK " + strconv.Itoa(usable) + " usable Sentinels. Quorum and failover authorization can be reached")
}
