package health

import (
	"strconv"
	"strings"
)

// field returns the value of an INFO field, or "". It does not allocate.
func field(info, name string) string {
	for {
		before, rest, found := strings.Cut(info, name)
		if !found {
			return ""
		}
		if strings.HasSuffix(before, "\n") && strings.HasPrefix(rest, ":") {
			value, _, _ := strings.Cut(rest[1:], "\n")
			return strings.TrimSuffix(value, "\r")
		}
		info = rest
	}
}

// number returns the integer part of an INFO field, or 0.
func number(info, name string) int64 {
	digits, _, _ := strings.Cut(field(info, name), ".")
	if digits == "" {
		return 0
	}
	n, _ := strconv.ParseInt(digits, 10, 64)
	return n
}

// LoadedPercent returns how much of its file a loading server has read.
func LoadedPercent(info string) int64 { return min(max(number(info, "loading_loaded_perc"), 0), 100) }
