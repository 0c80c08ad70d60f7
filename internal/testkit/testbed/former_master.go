package testbed

import (
	"fmt"
	"strings"
)

// SentinelsStayConnected checks that two Sentinels have had their command connections to a server
// for longer than a pending disconnection can wait for a peer.
func (r *Redis) SentinelsStayConnected() error {
	const leastAgeSeconds = 8
	list, err := r.Do("CLIENT", "LIST")
	if err != nil {
		return err
	}
	old := 0
	for line := range strings.Lines(list.Str) {
		_, rest, _ := strings.Cut(line, "-cmd age=")
		var ageSeconds int
		_, err := fmt.Sscan(rest, &ageSeconds)
		if err == nil && ageSeconds >= leastAgeSeconds {
			old++
		}
	}
	if old < 2 {
		return fmt.Errorf("only %d Sentinel connections are %d s old:\n%s", old, leastAgeSeconds, list.Str)
	}
	return nil
}
