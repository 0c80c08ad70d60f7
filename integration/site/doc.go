// Package site runs a group from `gosentinel init` on loopback addresses or on [Machines]. It changes only
// the paths and addresses in the generated files.
package site
