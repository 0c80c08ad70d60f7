// Package admin has what the operations on a group of Sentinels share: connecting,
// discovering the group, a result for each Sentinel, and typed errors.
package admin
