// Command bench compares gosentinel with the redis-sentinel on PATH, and the proxy
// with HAProxy, on the same work in one run. It prints a table. With -out it also
// updates the tables of benchmarks.md in that folder, and their rows in benchmarks.csv.
//
// Subjects run one after the other and the variants take turns. Nothing else runs
// during a measurement, except that deployments recover from their previous
// failover. Single failovers use real servers. Large fleets are simulated
// (internal/testkit/fakeredis) by child processes, started as `bench herd`.
// `bench load` generates the load of the overloaded host.
package main
