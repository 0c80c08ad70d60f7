// Package bestcopy decides which server of a replication group must be its master, so that the
// best copy of the data survives restarts and failovers.
//
// [Decide] takes a table of all servers, what the Sentinel remembers and the request, and returns
// keep, promote, adopt or wait. Automatic and manual failovers, explanations and dry runs all call
// it. [Best] ranks copies when no master serves; synchronous mode uses it too. [History] is the
// part of the Sentinel's memory that survives its restart.
//
// The package is pure. docs/spec/best-copy.md has the rules.
package bestcopy
