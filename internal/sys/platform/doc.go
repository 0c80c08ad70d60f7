// Package platform has the system calls that differ between operating systems.
package platform
