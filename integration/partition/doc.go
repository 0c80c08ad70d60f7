// Package partition partitions real networks. Its hosts are network namespaces on one bridge, each
// with a real redis-server and a Sentinel: gosentinel, Redis Sentinel or a mix, all under the same
// schedule. Clients write from both sides of a partition. The resulting table shows how long no client
// could write, which acknowledged writes were lost, and the highest number of simultaneous masters.
//
// `make gate` runs a short part of the schedules; with `-args -all`, `go test` runs all
// and prints the table, which `make partitions` does.
//
// The test program re-executes itself in its own namespaces, as root or, where the kernel allows it,
// as an unprivileged user. Its names therefore collide with no others, and the kernel removes
// everything however the program ends.
package partition
