// Package hoststatus has what only a Sentinel itself can see of its host: its disk, its certificate and its embedded
// proxies. Sentinels exchange this status as JSON, so that each reports the faults of every host.
//
// Rule: O-147.
package hoststatus
