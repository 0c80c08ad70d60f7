// Package respio reads RESP replies for code that blocks on a goroutine of its own. The Sentinel's
// links and the proxy's engine have event loops instead.
//
// Client libraries allocate whatever length a reply announces (see ADR 0001). This package enforces
// resp.Limits, and holds only bytes that have arrived.
package respio
