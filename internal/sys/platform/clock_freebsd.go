package platform

import "golang.org/x/sys/unix"

// FreeBSD has no monotonic clock that is guaranteed to count suspend.
const (
	uptimeClock = unix.CLOCK_MONOTONIC
	awakeClock  = unix.CLOCK_MONOTONIC
)
