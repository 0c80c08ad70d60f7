package peermsg

import (
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
)

// Proof is what a reply to SENTINEL MYID shows about the process at a peer's address.
//
// Rule: E-6.
type Proof uint8

// The results of SENTINEL MYID.
const (
	ProofNone        Proof = iota // no reply yet
	ProofConfirmed                // the run ID of the peer's hellos
	ProofUnavailable              // an error, from an ACL or a Redis Sentinel before 6.2
	ProofRefuted                  // another run ID, or the process is not a Sentinel
)

// String returns the name used in state dumps.
func (p Proof) String() string {
	return [...]string{"none", "given", "denied", "refuted"}[p]
}

// ClassifyIdentity compares the reply to MYID with the run ID of the peer's hellos.
func ClassifyIdentity(runID string, v resp.Value) Proof {
	switch {
	case v.Kind == resp.Error && !strings.HasPrefix(v.Str, "ERR unknown command"): // that error comes from a Redis server
		return ProofUnavailable
	case (v.Kind == resp.Bulk || v.Kind == resp.Simple) && v.Str == runID:
		return ProofConfirmed
	}
	return ProofRefuted
}

// RunIDInReply returns a copy of the run ID that v contains, or "".
func RunIDInReply(v resp.Value) string {
	if v.Kind == resp.Error || !conf.ValidRunID(v.Str) {
		return ""
	}
	return strings.Clone(v.Str)
}

// RefutationWarning returns the log line for a peer whose identity the reply v has refuted.
func RefutationWarning(peer, myID string, v resp.Value) string {
	responder := "a process that is not a Sentinel"
	switch {
	case v.Str == myID:
		responder = "this Sentinel itself"
	case conf.ValidRunID(v.Str):
		responder = "Sentinel " + v.Str
	}
	return peer + " has no vote: " + responder + " replies at its address"
}
