package cluster

import (
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
)

// ParseSettings reads a reply to CONFIG GET cluster-*. It returns the node timeout, capped at limit, or known if the
// reply lacks it, and whether the node may serve while slots have no owner. A node that denies the command is assumed
// to do so, because that is the setting under which a takeover is more dangerous.
//
// Rule: CL-11, CL-33.
func ParseSettings(v resp.Value, known, limit time.Duration) (timeout time.Duration, mayServePartially bool) {
	timeout, mayServePartially = known, true
	for k := 0; k+1 < len(v.Elems); k += 2 {
		switch value := v.Elems[k+1].Str; v.Elems[k].Str {
		case "cluster-node-timeout":
			ms, _ := strconv.ParseInt(value, 10, 64) // 0, which means unknown, if it is not a number
			timeout = time.Duration(min(max(ms, 0), limit.Milliseconds())) * time.Millisecond
		case "cluster-require-full-coverage":
			mayServePartially = value != "yes"
		}
	}
	return timeout, mayServePartially
}

// ParseBumpReply returns the node's epoch from a reply to CLUSTER BUMPEPOCH, `BUMPED 12` or `STILL 12`.
func ParseBumpReply(reply string) (epoch uint64, ok bool) {
	word, number, _ := strings.Cut(reply, " ")
	epoch, err := strconv.ParseUint(number, 10, 64)
	if err != nil || word != "BUMPED" && word != "STILL" {
		return 0, false
	}
	return epoch, true
}
