// Package listener is the front door: the listening sockets, the state of
// each connection, requests and replies on the wire, authentication and ACL,
// the commands that touch only connections (AUTH, HELLO, CLIENT, ACL, COMMAND,
// SUBSCRIBE and its family, PING), the Pub/Sub hub, and the View that answers
// SENTINEL GET-MASTER-ADDR-BY-NAME without the loop. All other commands go to
// the Backend, which answers what changes nothing at once if it can (fastpath.go).
//
// A request goes one way. The goroutine of its connection reads it
// (connection.go), frames it (input.go) and carries it out: on the spot
// (fastpath.go), or after all checks by its handler (dispatch.go) or by the loop,
// to which runs of requests go in one piece (pipeline.go). It waits for their
// replies, and reads on meanwhile only what Sentinels ask each other (async.go).
// What is to be sent waits in a queue of the connection (output.go); the
// connection's goroutine, or the hub's, writes as much as the socket takes
// without blocking, and a goroutine that exists only as long as the socket is
// full writes the rest.
package listener
