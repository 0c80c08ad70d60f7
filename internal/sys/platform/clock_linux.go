package platform

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	uptimeClock = unix.CLOCK_BOOTTIME
	awakeClock  = unix.CLOCK_MONOTONIC
)

// readUptimeClock does not announce its system call to the runtime, which would wake the monitor
// thread of an idle process for each reading.
func readUptimeClock() (t unix.Timespec) {
	unix.RawSyscallNoError(unix.SYS_CLOCK_GETTIME, uptimeClock, uintptr(unsafe.Pointer(&t)), 0)
	return t
}
