package platform

import "time"

// Acks is what the kernel knows about the other host of a TCP connection.
type Acks struct {
	Unacknowledged bool          // data has been sent and not acknowledged
	Silence        time.Duration // since the last segment from that host
	Unavailable    bool          // the system does not report the other fields
}
