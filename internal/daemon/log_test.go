package daemon

import (
	"io"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/daemon/logging"
	"gosentinel/sentinel/event"
)

// patience is how long a test waits for what must happen.
const patience = 30 * time.Second

// newTestSink returns a sink that is closed when the test ends.
func newTestSink(t *testing.T, out io.Writer) *logging.Sink {
	s := logging.NewSink(4711, out)
	t.Cleanup(func() { s.Close(patience) })
	return s
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(data)
}

// Rule: C-113, B-902.
func TestEventLevels(t *testing.T) {
	for level, mark := range map[event.Level]byte{
		event.LevelDebug: '.', event.LevelVerbose: '-', event.LevelNotice: '*', event.LevelWarning: '#',
	} {
		require.Equal(t, logging.LevelOfMark(mark), eventLevel(level))
	}
}

// Rule: C-51, C-113: log lines have the local time, as TZ says it.
func TestLogTime(t *testing.T) {
	for _, tz := range []string{"YYY-9", "YYY5", "Nowhere/Else", ""} {
		hour := func(c *child) string {
			require.Equal(t, 1, c.wait())
			return regexp.MustCompile(`\d\d \w{3} \d{4} \d\d`).FindString(c.stdout())
		}
		dir := t.TempDir()
		ours, theirs := ourselves(dir), original(t, dir)
		ours.Env = append(ours.Env, "TZ="+tz, "LC_ALL=de_DE.UTF-8")
		theirs.Env = append(theirs.Env, "TZ="+tz, "LC_ALL=de_DE.UTF-8")
		before := time.Now().Truncate(time.Hour)
		a, b := hour(start(t, ours)), hour(start(t, theirs))
		if time.Now().Truncate(time.Hour).Equal(before) { // else the hour may have struck between the two
			require.Equal(t, b, a, tz)
		}
	}
}
