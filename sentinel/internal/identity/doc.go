// Package identity keeps the evidence on whether the server at a replica's address belongs to the group.
//
// Addresses are reused: the master of another group may now run at the address of a replica. Making it a replica would
// erase its data, and this group's hellos would mislead its Sentinels. So an unknown master at a replica's address
// receives only read-only queries for two publish periods, and for as long as two Sentinels of another group claim it.
//
// Rule: G-64, G-65.
package identity
