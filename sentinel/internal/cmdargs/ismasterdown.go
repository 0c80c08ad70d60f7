package cmdargs

import (
	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
)

// IsMasterDown has the arguments of SENTINEL IS-MASTER-DOWN-BY-ADDR that follow the host.
type IsMasterDown struct {
	Port, Epoch int64
	Candidate   string // the run ID that requests a vote, or "*"
}

// ParseIsMasterDown parses port, epoch and run ID, and reports false if a number is invalid. An invalid run ID is
// treated as "*", so it gets no vote.
//
// Rule: K-2.3, K-10.
func ParseIsMasterDown(words [][]byte) (IsMasterDown, bool) {
	port, validPort := resp.ParseInt(words[0])
	epoch, validEpoch := resp.ParseInt(words[1])
	candidate := string(words[2])
	if !conf.ValidRunID(candidate) {
		candidate = "*"
	}
	return IsMasterDown{Port: port, Epoch: epoch, Candidate: candidate}, validPort && validEpoch
}
