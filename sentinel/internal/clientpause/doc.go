// Package clientpause detects a server that blocks PUBLISH because of CLIENT PAUSE WRITE.
//
// The pause also blocks every later command on that connection, so the server appears to hang. When
// a PUBLISH is overdue, the Sentinel sends a probe on the Pub/Sub connection. If only the probe gets a
// reply, the server is paused. A [Watch] times these steps and remembers the result; the core sends
// the probe and replaces the connection.
//
// Rule: B-412.
package clientpause
