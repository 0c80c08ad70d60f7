// Package restarts tests how a group in synchronous mode starts and restarts, on each
// supported server: the first start, a master that returns, and a cold start.
package restarts
