package platform

import "golang.org/x/sys/unix"

const (
	uptimeClock = unix.CLOCK_BOOTTIME
	awakeClock  = unix.CLOCK_MONOTONIC
)
