// Package blocked decides which clients a switchover disconnects before the master becomes a replica.
//
// A server that becomes a replica replies -UNBLOCKED to each client that waits in a blocking command.
// Job workers treat that reply as fatal, but reconnect after a closed connection.
package blocked
