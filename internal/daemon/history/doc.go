// Package history keeps what became of outages and failovers: the newest reports
// in memory, where all readers find them, and all of them in a file of bounded
// size, from which they come back after a restart.
package history
