// Package sockets serves many connections on one goroutine, in rounds: a Loop reads all
// that is there, its owner works on what was read, and the Loop writes what came of it.
// Nothing waits for anybody, and who does not read is not worked for.
package sockets
