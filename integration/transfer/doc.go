// Package transfer tests backup, restore and import on real servers.
//
// Like package availability, it runs groups from `init` on loopback. `make transfers` injects every fault at
// every step of a restore and an import, on all servers. `make moments` restores 50 seeded seconds on each
// server across rewrites, failovers, restarts, power cuts and restores, and compares their digests. It also
// runs the commands in `integration/outages/testdata/writes.txt`, restores that second after their earlier
// TTLs have passed, and compares each key with the master's. That test fails if a server lists a write command
// that it neither runs nor excludes with a reason; a second one runs every command and option on new and
// existing keys, and compares the master with a prompt replica, a late one and its replayed append-only file.
// The differences must be exactly those in `internal/rules/divergence`. CI runs both on the default server.
package transfer
