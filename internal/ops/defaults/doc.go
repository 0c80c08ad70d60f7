// Package defaults decides what a release adds to, changes in and withdraws from the shared files of a
// group's directory when a host's files are derived. An operator's choice always wins. The package is pure.
package defaults
