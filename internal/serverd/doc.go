// Package serverd is `gosentinel server`, the supervisor of one stock Redis or Valkey server. It
// never changes the server's role: it starts the server as a replica, and the Sentinels do the rest.
// docs/spec/deployment.md has the rules.
package serverd
