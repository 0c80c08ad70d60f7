package health

import (
	"strconv"
	"strings"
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
