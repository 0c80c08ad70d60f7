// Package revision keeps the history of a group's source files, and decides whether a copy of those
// files would undo a change that it has not seen. The package is pure.
package revision
