// Package launcher runs the proxies that sentinel.conf declares with `#gosentinel proxy`.
//
// Each proxy is a child process of the same executable, so a flood of clients or a crash
// in a proxy cannot stop the Sentinel. The [Launcher] holds the `listen` sockets, which
// keeps new connections queued while it restarts a child with exponential backoff. It
// passes the settings on standard input, relays the child's log, and sends SENTINEL PROXY
// commands and configuration reloads over a socket pair. The child exits when that socket
// closes, even if the Sentinel was killed.
//
// The proxy itself is in package proxyd.
package launcher
