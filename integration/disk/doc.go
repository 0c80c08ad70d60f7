// Package disk gives a test host a real file system that can lose power or stall. It needs root, loop
// devices, mkfs, and the private mount namespace of netns.Main.
package disk
