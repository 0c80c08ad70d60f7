package logging

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"
)

// valkeyLevelNames are the level names of Valkey's logfmt and JSON formats.
var valkeyLevelNames = map[byte]string{'.': "debug", '-': "info", '*': "notice", '#': "warning"}

// appendServerLine appends one line in a format of Redis or Valkey. msg has been
// through printable.
//
// Rule: C-113, C-134.
func (f Format) appendServerLine(b []byte, pid string, t time.Time, l slog.Level, msg string) []byte {
	mark := levelMark(l)
	switch f.Style {
	case "json":
		quoted, _ := json.Marshal(msg) // cannot fail for a string
		return fmt.Appendf(b, `{"pid":%s,"role":"sentinel","timestamp":"%s","level":"%s","message":%s}`+"\n",
			pid, f.appendTime(nil, t), valkeyLevelNames[mark], quoted)
	case "logfmt":
		return fmt.Appendf(b, `pid=%s role=sentinel timestamp="%s" level=%s message="%s"`+"\n",
			pid, f.appendTime(nil, t), valkeyLevelNames[mark], logfmtEscaper.Replace(strings.ToValidUTF8(msg, "\uFFFD")))
	}
	b = f.appendTime(append(append(b, pid...), ":X "...), t)
	b = append(b, ' ', mark, ' ')
	return append(append(b, msg...), '\n')
}

// logfmtEscaper keeps a message inside its quotes.
var logfmtEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\t", `\t`)

func (f Format) appendTime(b []byte, t time.Time) []byte {
	switch f.Timestamp {
	case "iso8601":
		return t.AppendFormat(b, "2006-01-02T15:04:05.000-07:00")
	case "milliseconds":
		return strconv.AppendInt(b, t.UnixMilli(), 10)
	}
	return t.AppendFormat(b, "02 Jan 2006 15:04:05.000")
}
