// Package catalog describes server commands to the proxy: their arity, the positions of their keys,
// and whether they write, block or change their connection. It starts from a generated table and
// learns newer commands and modules from the servers' replies to COMMAND. It does no I/O.
package catalog
