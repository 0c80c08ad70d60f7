// Package transfer backs up, restores and imports a group's data.
//
// A backup is a snapshot that a server sends as it would to a replica. A restore and an import turn
// maintenance mode on, make the master a replica of the new data, and promote it again once every
// server has stored that data. The Sentinels take no other part. docs/spec/deployment.md has the rules.
package transfer
