// Package outages tests groups from `gosentinel init` under power cuts, stalled disks and network faults.
// Its hosts have real file systems and a routed network, so it needs root.
//
// Killing a process keeps its page cache, so every power cut and partition of an `init` group uses these
// packages' hosts. They need root, loop and tun devices, `mkfs.ext4` and `mkfs.xfs`.
//
//   - `integration/disk`. An ext4 or XFS image, which can be shut down without a flush or stalled below the
//     page cache. It first verifies that the file system is its own image.
//   - `integration/netns`. With `NewRouted`, a path to each other host that can delay and drop packets. A host
//     without power sends no packet, and boots with a new network stack.
//   - `integration/site`. `Machines`, a group from `init` on both.
//   - `integration/systemd`. A real systemd and sshd on both, for `apply`.
//
// An image keeps every block that reached the loop device, so these tests do not cover a disk that loses or
// reorders its own cache.
//
// `make power-cuts` cuts the power of all hosts 50 times under the workload, while another program calls fsync
// once a second. A quarter of the cuts follow the start of a rewrite, a quarter that of a switchover, and a
// quarter the repair after the master's disk was full. The group must return unaided, and lose at most two
// seconds with `appendfsync everysec` and nothing with `always`. `make outages` runs the long network faults,
// stalled disks and cold starts; CI runs the short ones. They include the faults that `unreachable-after` must
// not take for a lost host, such as ten minutes of 2% packet loss.
//
// # Messages against the truth
//
// `TestViewsTellTheTruth` injects faults, and a sample of pairs, into a self-managed group, the default group
// from `init` and a cluster from `init`, while a workload writes through every host. `status`, `explain`,
// `doctor`, the dashboard and a real Prometheus must each name every cause once, and the printed step must
// clear them. Whenever a view says that a host can fail, the test cuts the power of the master's host and
// requires that writes resume.
//
// CI runs six faults, omits the cluster, and cuts a host only in the healthy state. With `-long`, as in
// `make outages`, each row is a subtest with its own group: `-run TestViewsTellTheTruth/init/hung_replica`
// selects one. The wrong clock is an offset in the wall time of one Sentinel's core, because time namespaces
// do not offset the wall clock and libfaketime does not affect a static Go binary.
//
// In the nightly tier, `integration/production` replaces a dead host with the printed commands, and checks
// that a healthy group's routine tasks fire no warning.
package outages
