// Package connerr classifies and words the errors of connections to servers and peers.
//
// Errors have two sources: the [End] of a connection, and an [ErrorReply]. Each yields a log line,
// limited by a [problems.Set], and a [Failure] that status reports show with [Advice]. Without
// them, a server that rejects the password would look exactly like one that is down.
//
// Nothing here affects failure detection. Log lines lack their subject, which the core prepends.
//
// Rule: B-931, O-31a, W-32.
package connerr
