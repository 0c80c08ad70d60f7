package transfer

import (
	"math"
	"os"
	"strconv"
	"strings"
)

// spareMemory returns how much more this host and this container can use, as far as Linux reports it.
func spareMemory() int64 {
	spare := int64(math.MaxInt64)
	kilobytes, known := numberAfter("/proc/meminfo", "MemAvailable:")
	if known {
		spare = kilobytes << 10
	}
	// Cached files count toward a container's limit, but the kernel reclaims them.
	for _, cgroup := range []struct{ limit, stat, used string }{
		{"/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory.stat", "anon "},
		{"/sys/fs/cgroup/memory/memory.limit_in_bytes", "/sys/fs/cgroup/memory/memory.stat", "total_rss "},
	} {
		limit, limited := numberAfter(cgroup.limit, "")
		used, _ := numberAfter(cgroup.stat, cgroup.used)
		if limited {
			spare = min(spare, limit-used)
		}
	}
	return spare
}

// numberAfter reads the number on the first line of a file that has a prefix.
func numberAfter(path, prefix string) (int64, bool) {
	text, _ := os.ReadFile(path)
	for line := range strings.Lines(string(text)) {
		rest, found := strings.CutPrefix(line, prefix)
		words := strings.Fields(rest)
		if found && len(words) > 0 {
			n, err := strconv.ParseInt(words[0], 10, 64)
			return n, err == nil
		}
	}
	return 0, false
}
