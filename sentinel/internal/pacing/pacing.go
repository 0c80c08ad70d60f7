package pacing

import "time"

// Phase returns the k-th of a sequence of offsets from 0 up to period. The offsets are multiples of the golden
// ratio, so they cover the period evenly however many are used.
func Phase(period time.Duration, k uint64) time.Duration {
	fraction := time.Duration(k * 0x9E3779B97F4A7C15 >> 40) // in units of 2^-24
	// The period is split because period*fraction can overflow.
	return period>>24*fraction + period&(1<<24-1)*fraction>>24
}

// batchSize is how many instances are polled at the same moment. Batches four times as large had no measurable
// benefit (ADR 0006).
const batchSize = 16

// Align rounds down the time of one of n tasks that each run once per period, so that about batchSize of them
// coincide. It moves a task by less than a twentieth of the period.
func Align(due, period time.Duration, n int) time.Duration {
	grid := max(1, min(period/20, period*batchSize/time.Duration(n)))
	return due - due%grid
}

// SmoothRTT adds a sample to a moving average of round-trip times, which is 0 before the first sample. A sample
// counts for at most a second, because it may include a stall of this process.
func SmoothRTT(average, sample time.Duration) time.Duration {
	sample = min(sample, time.Second)
	if average == 0 {
		return sample
	}
	return (7*average + sample) / 8
}

// ConnectTimeout returns the timeout of a connection attempt. It follows down-after within fixed bounds, because an
// attempt that hangs for longer would hide that the host is back.
func ConnectTimeout(downAfter time.Duration) time.Duration {
	return min(max(downAfter, 500*time.Millisecond), 5*time.Second)
}
