// Package liveness holds the ping clocks of a link, which measure for how long its instance has been unresponsive.
//
// A Sentinel cannot read replies while it is stalled itself. The methods therefore take its total stall time besides
// the time, and stalls are deducted from a silence.
//
// Rule: B-301 to B-303, B-310, R-18.
package liveness
