// Package failback decides when a master moves back to the server that the operator prefers.
package failback
