// Package httpserve has the limits, headers and probe format that the HTTP servers of the
// Sentinel, the proxy and the supervisor share.
package httpserve
