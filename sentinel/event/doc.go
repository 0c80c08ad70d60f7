// Package event defines what a Sentinel logs and publishes: the Event type, the log levels, and
// the catalog of Redis Sentinel's named events, such as +sdown and +switch-master.
//
// Clients and scripts depend on the names and payloads, so they must not change.
package event
