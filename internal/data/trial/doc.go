// Package trial runs a temporary Redis or Valkey server. Only a server can tell whether it accepts a
// configuration or can load a snapshot.
package trial
