// Package attempt lists the kinds of failover attempts and the rules in which they differ.
package attempt
