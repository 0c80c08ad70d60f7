package serverd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"gosentinel/internal/data/trial"
)

// crashLine matches the cause in a server's crash report. The rest of the report can contain keys and values.
var crashLine = regexp.MustCompile(`(?m) # (?:==> )?(\S+:\d+ '.*' is not true|Guru Meditation: .*|\w+ \S+ crashed by signal: \d+).*$`)

// serverLog finds what one server process has logged.
type serverLog struct {
	output trial.Log // its standard output and standard error
	path   string    // its logfile, or ""
	start  int64     // the size of that file before the process
}

func (c *serverConfig) newLog() *serverLog {
	if c.value("logfile") == "" {
		return &serverLog{}
	}
	path := c.resolve(c.value("logfile"))
	return &serverLog{path: path, start: stampOf(path).Size}
}

// crashCause returns the line that explains the process's crash, or "".
//
// Rule: M-19.
func (l *serverLog) crashCause() string {
	size := stampOf(l.path).Size // 0 unless it is a regular file
	if size > l.start {
		file, err := os.Open(l.path)
		if err != nil {
			return ""
		}
		defer file.Close()
		_, _ = io.Copy(&l.output, io.NewSectionReader(file, l.start, size-l.start)) // a part may be enough
	}
	match := crashLine.FindStringSubmatch(l.output.String())
	if match == nil {
		return ""
	}
	return match[1]
}

// logRefusal repeats the server's own reason for not starting in one line, which apply shows. A temporary
// server cannot reproduce every refusal, because it is no cluster node and has no port.
// It follows crashCause, which reads the logfile.
//
// Rule: M-19.
func (s *supervisor) logRefusal(l *serverLog, status int) {
	const lastLines = 3
	var end trial.Log
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(l.output.String())), func(line string) bool {
		return strings.TrimSpace(line) == "" || strings.HasSuffix(line, " Reading config from stdin\n") // a warning in Redis 7.0
	})
	fmt.Fprint(&end, strings.Join(lines[max(0, len(lines)-lastLines):], ""))
	cause := errors.New(": " + end.Cause(fmt.Errorf("exit status %d", status)))
	s.Log.Error("the server failed to start" + s.withoutPasswords(cause))
}
