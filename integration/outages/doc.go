// Package outages tests groups from `gosentinel init` under power cuts, stalled disks and network faults.
// Its hosts have real file systems and a routed network, so it needs root.
package outages
