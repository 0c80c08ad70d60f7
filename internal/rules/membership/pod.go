package membership

import "strings"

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
