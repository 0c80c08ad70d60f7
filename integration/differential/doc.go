// Package differential gives the same seeded faults and operator actions to two groups of real
// servers, one under gosentinel and one under the server's own Sentinel, the peer. It compares what
// their clients lose. In a second mode, the peer is gosentinel without one option. It also has
// regression tests for the faults that such comparisons have found.
//
// The tests run on loopback in a private network namespace, and need ip, nft, gcc and haproxy.
// docs/development/testing.md describes the method.
package differential
