// Package localproxy installs and restarts the proxies that systemd runs as gosentinel-proxy@NAME.
//
// Rule: M-69.
package localproxy
