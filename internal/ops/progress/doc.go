// Package progress shows what a long command is doing on each host, in a terminal or in a log.
package progress
