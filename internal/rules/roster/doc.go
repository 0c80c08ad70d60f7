// Package roster decides which Sentinels and replicas count in a group that has an expected number of each.
//
// Sentinels join by discovery, so each can know another set of peers. A replaced Sentinel that is only
// partitioned must not form a majority with one that the others no longer need. Every Sentinel therefore
// also counts those that its peers list. model/members.pml checks these rules.
package roster
