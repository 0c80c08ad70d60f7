package platform

import (
	"time"

	"golang.org/x/sys/unix"
)

// Uptime reads a monotonic clock. On Linux and macOS, it advances while the machine is suspended.
func Uptime() time.Duration {
	t := readUptimeClock()
	return time.Duration(t.Nano())
}

// TimeSuspended returns how long the machine has been suspended since it booted,
// or false if the system does not report that.
func TimeSuspended() (time.Duration, bool) {
	if uptimeClock == awakeClock {
		return 0, false
	}
	// In this order, a delay between the two readings cannot look like a suspend.
	var total, awake unix.Timespec
	totalErr := unix.ClockGettime(uptimeClock, &total)
	awakeErr := unix.ClockGettime(awakeClock, &awake)
	if totalErr != nil || awakeErr != nil {
		return 0, false
	}
	return time.Duration(total.Nano() - awake.Nano()), true
}
