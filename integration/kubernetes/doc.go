// Package kubernetes runs the Helm chart through routine operations and faults on a real cluster.
// `make kubernetes` runs it; docs/development/testing.md has the options.
package kubernetes
