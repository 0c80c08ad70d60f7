// Writer is the application of the Kubernetes tests. It writes to the Service cache continuously.
// GET /check waits for progress, verifies every acknowledged write, and reports the longest pause
// since the previous check.
package main
