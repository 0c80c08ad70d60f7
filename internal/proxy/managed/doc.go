// Package managed decides which commands the proxy refuses in front of servers whose configuration
// comes from `apply` or the Helm chart, where a restart or a failover would undo them. It is pure.
package managed
