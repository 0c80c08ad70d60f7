package diagnose

import (
	"gosentinel/internal/rules/health"
	"gosentinel/sentinel/status"
)

// LagProblem returns the problem of a replica that has fallen behind although its link is up.
func LagProblem(address string) status.ServerProblem {
	return status.ServerProblem{Address: address, Code: status.ProblemLagging, Text: "is more than " + status.Lasting(health.MaxLag) + " behind the master"}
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
