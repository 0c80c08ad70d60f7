// Package chaos tests synchronous mode on real servers. Each group has its
// servers, three Sentinels and two proxies in separate network namespaces.
// Clients use both proxies while the test injects faults. It then checks that
// the history is linearizable, that no acknowledged write is lost, and that
// service resumed after each fault.
//
// go test runs a short fixed schedule, and a control with the mode off in which
// the same checks must fail. make chaos runs random schedules on every server,
// with and without persistence, together with rolling restarts, replaced members
// and rolling upgrades. No schedule uses FORCE. Its flags follow -args:
//
//	-faults N   inject at least N faults in total
//	-seed N     repeat the random choices of an earlier run; timing still varies
//	-logs DIR   keep the logs and the journal of each group in this absolute directory
package chaos
