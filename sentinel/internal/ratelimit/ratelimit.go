package ratelimit

import "time"

// Bucket is a token bucket. The zero value is full.
type Bucket struct {
	fullAt time.Duration // when all tokens have returned
}

// Take takes a token and reports whether there was one. The bucket holds burst tokens, and
// regains one each period.
func (b *Bucket) Take(now, period time.Duration, burst int) bool {
	fullAt := max(b.fullAt, now)
	if fullAt-now > period*time.Duration(burst-1) {
		return false
	}
	b.fullAt = fullAt + period
	return true
}
