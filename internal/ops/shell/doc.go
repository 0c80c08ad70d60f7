// Package shell finds the server that `gosentinel cli` connects to, and starts redis-cli or valkey-cli.
package shell
