package platform

import "golang.org/x/sys/unix"

const (
	uptimeClock = unix.CLOCK_MONOTONIC_RAW
	awakeClock  = unix.CLOCK_UPTIME_RAW
)
