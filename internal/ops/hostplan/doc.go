// Package hostplan decides what `gosentinel apply` does: which files of a host change, what has been
// edited there, what needs a restart, and when a restart is safe. The package is pure.
package hostplan
