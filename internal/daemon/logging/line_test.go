package logging

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A message cannot end its field or its line, and every line is a record.
//
// Rule: C-134.
func TestStructuredLogEscapesMessages(t *testing.T) {
	logfmt := regexp.MustCompile(`^pid=4711 role=sentinel timestamp="\d+" level=warning message=(".*")$`)
	for format, message := range map[string]func(line string) (string, error){
		"logfmt": func(line string) (string, error) { return strconv.Unquote(logfmt.ReplaceAllString(line, "$1")) },
		"json": func(line string) (string, error) {
			var record struct{ Message string }
			err := json.Unmarshal([]byte(line), &record)
			return record.Message, err
		},
	} {
		var out bytes.Buffer
		s := newTestSink(t, &out)
		s.SetFormat(Format{Style: format, Timestamp: "milliseconds"})
		s.Logger().Warn("a\" level=debug\n\t\x1b\xff\\")
		s.Raw("signal")
		s.Flush(patience)
		var got []string
		for line := range strings.Lines(out.String()) {
			text, err := message(strings.TrimSuffix(line, "\n"))
			require.NoError(t, err, line)
			got = append(got, text)
		}
		require.Equal(t, []string{"a\" level=debug \t\\x1b\uFFFD\\", "signal"}, got, format)
	}
}
