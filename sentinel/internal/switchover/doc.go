// Package switchover holds the state and the time limits of a planned change of master. The core sends the commands,
// and records them and their replies here.
//
// [Readiness] says whether the servers can perform a coordinated failover, and [Progress] follows one. [CatchUp] is the
// wait of a plain manual failover while proxies hold the writers. [Command] detects a FAILOVER command that is stuck,
// and [DiskSchedule] times the attempts to move the master off a stalled disk.
package switchover
