// Package synchronous tests synchronous mode with real servers, Sentinels and proxies.
package synchronous
