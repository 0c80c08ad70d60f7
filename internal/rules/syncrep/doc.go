// Package syncrep has the rules of synchronous mode, as pure functions. The Sentinel core and
// the proxy both use them, and docs/spec/sync.md explains why they are safe.
//
// The proxy acknowledges a command once the master and k member replicas have it (Terms). A
// leader, elected after the proxies' leases have ended, reads the offsets of all but k members,
// so at least one of them has every acknowledged write (Assess). The members and k change only
// while the leases are suspended and the new members have every write (Propose, Covered).
package syncrep
