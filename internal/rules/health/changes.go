package health

import (
	"strconv"
	"strings"
	"time"
)

// Changes differs between two INFO replies of a server if a command has changed its data in between.
// A snapshot also makes it differ, because it restarts the count.
type Changes struct{ Count, SavedAt int64 }

// ChangesOf reads an INFO reply.
func ChangesOf(info string) Changes {
	return Changes{number(info, "rdb_changes_since_last_save"), number(info, "rdb_last_save_time")}
}

// ExpiringKeys returns the number of keys with an expiry time in all databases.
func ExpiringKeys(info string) (sum int64) {
	for {
		_, rest, found := strings.Cut(info, ",expires=")
		if !found {
			return sum
		}
		digits, _, _ := strings.Cut(rest, ",")
		count, _ := strconv.ParseInt(digits, 10, 64) // 0 if the reply is malformed
		sum, info = sum+count, rest
	}
}

// AverageTTL returns the largest avg_ttl of the databases.
func AverageTTL(info string) (longest time.Duration) {
	for _, rest := range strings.Split(info, ",avg_ttl=")[1:] {
		digits := rest[:len(rest)-len(strings.TrimLeft(rest, "0123456789"))]
		ms, _ := strconv.ParseInt(digits, 10, 64) // 0 if the reply is malformed
		// Any outage is shorter than this, and a longer time could overflow.
		const year = 365 * 24 * time.Hour
		longest = max(longest, time.Duration(min(ms, year.Milliseconds()))*time.Millisecond)
	}
	return longest
}

// Rejections follows a master's NOREPLICAS replies, because INFO lacks the value of min-replicas-to-write.
type Rejections struct {
	count, goodReplicas int64
	// AreCurrent says that it has rejected writes between two INFO replies with the same number of good replicas.
	AreCurrent bool
}

// Observe takes the next INFO reply of the same process.
func (r *Rejections) Observe(info string) {
	digits, _, _ := strings.Cut(strings.TrimPrefix(field(info, "errorstat_NOREPLICAS"), "count="), ",")
	count, _ := strconv.ParseInt(digits, 10, 64) // 0 before the first rejection
	good := number(info, "min_slaves_good_slaves")
	// Without any good replica, that count alone proves the rejections.
	*r = Rejections{count, good, count > r.count && good > 0 && good == r.goodReplicas}
}
