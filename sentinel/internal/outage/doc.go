// Package outage builds the report of one outage or one change of a master.
//
// The core opens a Report and calls a method for each thing that happens. The Report words the
// marks, measures the phases, and yields a status.Report. It never affects a failover.
//
// Every time.Duration named now is a reading of the core's monotonic clock.
//
// Rule: O-36 to O-39.
package outage
