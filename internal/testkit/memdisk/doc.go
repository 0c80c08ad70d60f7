// Package memdisk is an in-memory file system for tests of package safefile and its
// callers. It can fail any call and simulate a power failure.
package memdisk
