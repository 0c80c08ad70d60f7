// Package dumptext writes the indented lines of a state dump, and formats its times, addresses, options and secrets.
package dumptext
