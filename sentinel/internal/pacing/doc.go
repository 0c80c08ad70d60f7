// Package pacing computes when periodic commands are sent, how long a connection attempt may take, and when
// it is repeated. [Departures] slows the repointing of a replica that keeps leaving its group.
//
// Thousands of instances that were connected at the same time would otherwise all be polled at the same moment.
// [Phase] spreads them over the period, and [Align] regroups them in small batches, so that the process does not
// wake up for each one. Both only make a command earlier, which is safe because periods are upper limits.
//
// Rule, W-26.
package pacing
