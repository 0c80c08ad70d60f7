// Package divergence lists the server bugs that make a copy of the data differ from the master at
// the same replication offset. doctor and the manual take their lists from it, and `make moments`
// checks it against real servers.
package divergence
