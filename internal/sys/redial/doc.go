// Package redial connects to host names during a DNS outage, at the IP addresses that last worked.
package redial
