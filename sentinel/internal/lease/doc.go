// Package lease parses SENTINEL LEASE and records the leases that a Sentinel has granted.
//
// A lease is a Sentinel's guarantee to a proxy that it will not vote for a new master until the
// lease ends. A [Ledger] has those of one master name. The core decides whether to grant one, and
// postpones its votes until [Ledger.End].
//
// Rule: P-20, P-27.
package lease
