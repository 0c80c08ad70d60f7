package membership

import (
	"cmp"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/wire/syntax"
)

// Absence lists the replicas and Sentinels of one group that are down on one host.
type Absence struct {
	Group, Host         string
	Cluster             string   // the name of a shard's cluster, and "" for any other master
	Replicas, Sentinels []string // host:port
	Supervised          bool     // a server of the group runs under `gosentinel server`
	HasNoRoute          bool     // connections time out, so the processes may be running
}

// StartStep says where to start some processes, in a sentence without a final period.
func (a Absence) StartStep(processes int) string {
	them := plural.Form(processes, "it", "them")
	pod, namespace, isPod := ParsePodName(a.Host)
	switch {
	case a.Supervised && isPod:
		return "If Kubernetes does not restart " + them + ", run `kubectl describe pod " + syntax.ShellWord(pod) + " -n " + syntax.ShellWord(namespace) + "`"
	case a.HasNoRoute:
		return "Start " + them + " on host " + a.Host + ", or repair the network to that host"
	}
	return "Start " + them + " on host " + a.Host
}

// NextStep says what the operator should do, in sentences without a final period.
//
// Rule: O-142.
func (a Absence) NextStep() string {
	count := len(a.Replicas) + len(a.Sentinels)
	start := a.StartStep(count)
	group := syntax.ShellWord(a.Group)
	_, _, isPod := ParsePodName(a.Host)
	if a.Supervised && isPod {
		return start
	}
	if a.Supervised {
		group = syntax.ShellWord(cmp.Or(a.Cluster, a.Group))
		// forget would leave the host in the group's files, so the next apply would fail on it.
		step := start + ". If the host is gone permanently and the group is from init, replace it where the group's directory is: run `gosentinel init " + group +
			" --add NEW_HOST`, `gosentinel init " + group + " --remove " + syntax.ShellWord(a.Host) + "` and then `gosentinel apply " + group + "`"
		if a.Replicas == nil && a.Cluster == "" {
			step += ". If that host is a witness, use --add --witness NEW_HOST"
		}
		return step
	}
	var commands []string
	// Sentinels come first, because every known Sentinel must acknowledge the removal of a replica.
	for _, address := range a.Sentinels {
		commands = append(commands, "`gosentinel forget sentinel --all "+syntax.ShellWord(address)+"`")
	}
	for _, address := range a.Replicas {
		commands = append(commands, "`gosentinel forget replica "+group+" "+syntax.ShellWord(address)+"`")
	}
	return start + ". If " + plural.Form(count, "it was", "they were") + " removed permanently, run " + strings.Join(commands, " and ")
}

// IsServiceName reports whether host has the form <service>.<namespace>.svc.<domain>.
func IsServiceName(host string) bool {
	prefix, _, found := strings.Cut(host, ".svc.")
	return found && strings.Count(prefix, ".") == 1
}

// ParsePodName reads a pod's host name. The chart gives each pod a Service, whose name is
// <pod>.<namespace>.svc.<domain>. A headless Service adds its own name after the pod's.
func ParsePodName(host string) (pod, namespace string, ok bool) {
	prefix, _, found := strings.Cut(host, ".svc.")
	labels := strings.Split(prefix, ".")
	if !found || len(labels) < 2 || len(labels) > 3 {
		return "", "", false
	}
	return labels[0], labels[len(labels)-1], true
}
