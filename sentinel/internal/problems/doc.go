// Package problems limits repeated log lines about one server, peer or cluster.
//
// A [Set] decides whether to log. A problem is logged when it begins, again at most once in
// [RepeatAfter] while it lasts, and when it ends, provided that its beginning was logged. These
// are log lines only, never events. [Printable] makes untrusted text safe to include in them.
//
// Rule: B-930, W-32, R-19.
package problems
