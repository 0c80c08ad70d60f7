// Package promotion decides whether a failover leader may still promote, and how long it waits for the replica that it
// is promoting.
//
// A promotion includes CONFIG REWRITE, which blocks the server for two fsyncs. A replica that does
// not reply is therefore often making progress, and promoting another one would create two masters.
// The package is pure.
package promotion
