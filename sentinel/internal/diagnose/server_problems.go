package diagnose

import (
	"gosentinel/internal/rules/health"
	"gosentinel/sentinel/status"
)

// ReplicationProblem returns the problem of a running replica, if it has one. syncLoop describes repeated
// full syncs, or is "". They take precedence, because they explain any lag.
func ReplicationProblem(address, syncLoop string, isLagging bool) (p status.ServerProblem, found bool) {
	switch {
	case syncLoop != "":
		return status.ServerProblem{Address: address, Code: status.ProblemSyncLoop, Text: syncLoop}, true
	case isLagging:
		return status.ServerProblem{Address: address, Code: status.ProblemLagging, Text: "is more than " + status.Lasting(health.MaxLag) + " behind the master"}, true
	}
	return p, false
}

// StartFailureText explains that a supervisor cannot start the server at address.
func StartFailureText(address, condition string, isClusterNode bool) string {
	text := "server " + address + " " + condition
	if isClusterNode { // the repair can be a failover
		return text
	}
	return "repair this before you force a failover: " + text
}

// NoReplicasKnown is why a master without replicas cannot fail over.
const NoReplicasKnown = "no replicas are known"
