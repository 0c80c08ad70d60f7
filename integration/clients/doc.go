// Package clients tests real applications on real processes.
//
// TestTable crosses client libraries and job frameworks with the paths to a master and with planned
// events and faults; docs/development/testing.md describes it. The other tests cover the proxy in
// cluster mode, stalled replicas, HAProxy, the Prometheus exporter, and the bytes that clients parse
// which cannot be run here.
//
// The libraries' programs are in testdata/address, and the frameworks' in testdata/frameworks.
// integration/production runs testdata/ioredis.js and testdata/redispy.py across NAT. The script
// install installs what they all need.
//
// The flag -sentinel tests another binary instead of a new build.
package clients
