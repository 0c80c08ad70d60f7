// Package hello formats, parses and signs the messages with which Sentinels announce themselves
// and a master's configuration.
//
// A plain hello has eight comma-separated fields ([Message]). Any client that may publish on a
// server can send one, and the master that it announces would be sent the group's passwords. A
// signed hello therefore has two more fields: a rising stamp, and an HMAC of all before it under a
// secret that the Sentinels share. Redis Sentinel ignores signed hellos and reads the plain one
// that precedes each. [Stamps] issues the stamps and detects replays.
//
// The core decides which hellos must be signed, and what follows from one.
//
// Rule: B-401, B-422, G-90 to G-97.
package hello
