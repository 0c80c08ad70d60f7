// Package forwarding tracks the operator commands that a Sentinel forwards to its peers:
// MAINTENANCE, FORGET and ACK.
//
// A peer can refuse a command, lack it, or be unreachable, so the command counts at a peer only
// once that peer has acknowledged it. A [Delivery] is the state of one command at one peer, and an
// [Outcome] words the reply to the operator. The core decides when to send and resend.
//
// Rule: B-440 to B-442.
package forwarding
