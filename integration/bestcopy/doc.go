// Package bestcopy tests that the best surviving copy of the data serves after servers and
// Sentinels restart, with asynchronous replication. It compares gosentinel with Valkey's
// Sentinel, called the peer. docs/development/testing.md describes the scenarios and flags.
package bestcopy
