package cli

import (
	"fmt"
	"strings"
)

// namespacesEnv has the namespace for which the Helm chart rendered a pod, and the one in which the pod runs.
const namespacesEnv = "GOSENTINEL_NAMESPACES"

// checkNamespace refuses to run in a copy of a release's objects. The copy has the original's addresses
// and password, so it would serve the original's data, replicate it and vote in its elections.
//
// Rule: M-150.
func checkNamespace(namespaces string) error {
	rendered, actual, _ := strings.Cut(namespaces, " ")
	// Kubernetes leaves a reference to an undefined variable as it is, which shows no copy.
	if actual == "" || actual == rendered || strings.HasPrefix(actual, "$(") {
		return nil
	}
	return fmt.Errorf("this pod runs in the namespace %q, but its configuration names the release in %q, which it would change. "+
		"To run a copy, restore only the volumes, and install the chart with the same release name in %[1]q", actual, rendered)
}
