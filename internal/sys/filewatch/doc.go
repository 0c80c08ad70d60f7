// Package filewatch detects changes to files by polling. The Sentinel and the proxy
// supervisor use it to reload TLS certificates and password files.
package filewatch
