package replication

import (
	"cmp"
	"fmt"
	"strings"
)

// Version is the release series of a server. The zero value is unknown.
type Version struct {
	Valkey       bool
	Major, Minor int
}

// VersionOf reads the fields of a server's INFO. Valkey also reports a redis_version, which is not its own.
func VersionOf(info map[string]string) Version {
	return parseVersion(info["redis_version"], info["valkey_version"])
}

func parseVersion(redis, valkey string) Version {
	major, rest, _ := strings.Cut(cmp.Or(valkey, redis), ".")
	minor, _, _ := strings.Cut(rest, ".")
	if minor == "" || !isDigits(major) || !isDigits(minor) {
		return Version{}
	}
	return Version{Valkey: valkey != "", Major: int(number(major)), Minor: int(number(minor))}
}

// Known reports whether the server has reported its version.
func (v Version) Known() bool { return v != Version{} }

// String is the product and the series, such as "Redis 7.0".
func (v Version) String() string {
	product := "Redis"
	if v.Valkey {
		product = "Valkey"
	}
	return fmt.Sprintf("%s %d.%d", product, v.Major, v.Minor)
}

func (v Version) compare(o Version) int {
	return cmp.Or(cmp.Compare(v.Major, o.Major), cmp.Compare(v.Minor, o.Minor))
}

// fork is the last series that Redis and Valkey have in common.
var fork = Version{Major: 7, Minor: 2}

// CanFollow reports whether a server of version v is a reliable replica of master; true if
// either is unknown. An older replica does continue by partial resynchronization and reports
// its link as up, but it skips commands that it does not know, and its next full
// synchronization fails on the newer RDB format.
func (v Version) CanFollow(master Version) bool {
	if !v.Known() || !master.Known() {
		return true
	}
	return v.compare(master) >= 0 && (v.Valkey == master.Valkey || master.compare(fork) <= 0)
}
