// Package availability checks that a group from `gosentinel init` keeps serving through single faults
// and routine operations, and compares it with Valkey's Sentinel on large data sets.
package availability
