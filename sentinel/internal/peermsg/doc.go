// Package peermsg encodes and validates the replies that Sentinels exchange about a master and
// about each other. A peer may be Redis Sentinel or another program, so every reply is untrusted.
//
// Hellos are in package hello, and forwarded commands in package forwarding.
package peermsg
