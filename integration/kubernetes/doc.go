// Package kubernetes runs the Helm chart through routine operations and faults on a real cluster.
//
// `make kubernetes` creates its own cluster, which needs root, micromamba and Debian's apt. It unpacks
// Kubernetes, the container runtime and redis_exporter into the user's cache directory, and fails immediately
// with the name of any other missing prerequisite. `KUBERNETES='-kubeconfig FILE -load COMMAND'` uses a
// disposable test cluster instead, without the node faults. It never uses the current context.
package kubernetes
