//go:build darwin || freebsd

package platform

import "golang.org/x/sys/unix"

func readUptimeClock() (t unix.Timespec) {
	_ = unix.ClockGettime(uptimeClock, &t) // fails only for an invalid pointer
	return t
}
