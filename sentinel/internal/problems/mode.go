package problems

import "strings"

// ServerMode quotes the redis_mode field of an INFO reply for a log line about NotRedis.
func ServerMode(info string) string {
	_, rest, ok := strings.Cut("\n"+info, "\nredis_mode:")
	if !ok {
		return "no redis_mode"
	}
	mode, _, _ := strings.Cut(rest, "\n")
	return "redis_mode:" + Printable(strings.TrimSuffix(mode, "\r"))
}
