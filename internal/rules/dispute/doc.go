// Package dispute selects the master when Sentinels announce different addresses in the same config epoch.
//
// Neither configuration can replace the other, so an elected leader announces one of the addresses in a new epoch.
// No server is promoted. The package is pure.
package dispute
