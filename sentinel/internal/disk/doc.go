// Package disk tracks whether the configuration file can be written, and what a Sentinel must
// refrain from while it cannot.
package disk
