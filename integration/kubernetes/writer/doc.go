// Writer is the application of the Kubernetes tests. It writes to the Service cache continuously.
// GET /check waits for progress, verifies every acknowledged write, and reports the longest pause
// since the previous check.
//
// GET /library/start adds a go-redis client with default options. GET /library/finish waits until
// that client makes progress, reports its longest pause, and closes it.
package main
