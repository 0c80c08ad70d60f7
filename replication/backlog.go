package replication

import "strings"

// BacklogRestartedAfter reports whether a server's INFO shows a replication backlog that begins after
// an offset although it is not full. Only a full sync causes that.
func BacklogRestartedAfter(info string, offset int64) bool {
	field := func(name string) int64 {
		_, rest, _ := strings.Cut(info, "\n"+name+":")
		value, _, _ := strings.Cut(rest, "\r")
		return number(value)
	}
	return field("repl_backlog_first_byte_offset") > offset+1 && field("repl_backlog_histlen") < field("repl_backlog_size")
}
