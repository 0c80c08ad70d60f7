// Package voting holds what a Sentinel remembers about the detection of one master's failure and
// about the elections that follow.
//
// An [Opinion] is a peer's view of the master, and a [Vote] is its response to this Sentinel's
// candidacy. A [History] has this Sentinel's own attempts and the pause between them. The core sends
// the queries and starts the elections, and package quorum has the rules that decide them.
package voting
