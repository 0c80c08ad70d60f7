// Package roster decides when a group with an expected number of Sentinels or replicas forgets a member.
//
// A count must never make a Sentinel need more votes or leases than it would without one, except that it
// counts at least the expected number. It therefore cannot protect a group from a forgotten Sentinel that
// still runs. internal/testkit/model/members.pml shows what holds, and what such a Sentinel can do.
package roster
