// Package names caches the IPs of host names, and matches addresses that may be spelled as a name
// or as an IP. The caller performs the lookups.
//
// Rule: R-10, B-1124.
package names
